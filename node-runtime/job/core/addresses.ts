// Allocates the IPv4 addresses of jobs, and detects address collisions between guests of different homes.
import { PlumpError } from '../../base/errors.ts';
import { addressOf, type Job } from './job.ts';

/** The number of host addresses in a /24 network. */
const MOST = 254;

/** The number of /24 networks in 198.18.0.0/15, which RFC 2544 reserves for benchmarks and so no LAN uses. */
const SLOTS = 512;

/**
 * Each home allocates from the /24 network that its node number selects. Allocation is round-robin, so that an address
 * that was just released is reused last.
 */
export class Addresses {
  #last = 0;

  /**
   * @param jobs the jobs that hold addresses, including ended jobs that may still have a copy somewhere
   * @param home the home's node number
   */
  next(jobs: readonly Job[], home: number): string {
    const slot = home % SLOTS;
    const taken = new Set(jobs.map(addressOf));
    for (let step = 1; step <= MOST; step++) {
      const host = ((this.#last + step - 1) % MOST) + 1;
      const address = `198.${18 + (slot >> 8)}.${slot & 255}.${host}`;
      if (taken.has(address)) continue;
      this.#last = host;
      return address;
    }
    throw new PlumpError('PLUMP_BUSY', `all ${MOST} job addresses of this home are in use`);
  }
}

/** Whether a guest of another home has the same address. Homes whose node numbers differ by 512 share a network. */
export function sharesAddress(one: Claim, others: Iterable<Claim>): boolean {
  if (one.address === undefined) return false;
  for (const other of others) if (other.home !== one.home && other.address === one.address) return true;
  return false;
}

/** A guest's home and address. The address is undefined with `--net host`. */
export interface Claim {
  readonly home: string;
  readonly address: string | undefined;
}

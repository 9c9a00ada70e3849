// Allocates the IPv4 addresses of jobs, and detects address collisions between guests of different homes.
import { PlumpError } from '../../base/errors.ts';
import { addressOf, type Job } from './job.ts';

/** The number of host addresses in a /24 network. */
const MAX_ADDRESSES = 254;

/** The number of /24 networks in 198.18.0.0/15, which RFC 2544 reserves for benchmarks and so no LAN uses. */
const NETWORKS = 512;

/**
 * Each home allocates from the /24 network that its node number selects. Allocation is round-robin, so that an address
 * that was just released is reused last.
 */
export class Addresses {
  #last = 0;

  /**
   * @param jobs the jobs that hold addresses, including ended jobs that may still have a copy somewhere
   * @param home the home's node number
   * @param preferred is returned if it is free and in the home's network
   */
  next(jobs: readonly Job[], home: number, preferred?: string): string {
    const network = home % NETWORKS;
    const taken = new Set(jobs.map(addressOf));
    const prefix = `198.${18 + (network >> 8)}.${network & 255}.`;
    if (preferred?.startsWith(prefix) === true && !taken.has(preferred)) return preferred;
    for (let step = 1; step <= MAX_ADDRESSES; step++) {
      const host = ((this.#last + step - 1) % MAX_ADDRESSES) + 1;
      const address = `${prefix}${host}`;
      if (taken.has(address)) continue;
      this.#last = host;
      return address;
    }
    throw new PlumpError('PLUMP_BUSY', `all ${MAX_ADDRESSES} job addresses of this home are in use`);
  }
}

/** Whether a guest of another home has the same address. Homes whose node numbers differ by 512 share a network. */
export function sharesAddress(claim: Claim, others: Iterable<Claim>): boolean {
  if (claim.address === undefined) return false;
  for (const other of others) if (other.home !== claim.home && other.address === claim.address) return true;
  return false;
}

/** A guest's home and address. The address is undefined with `--net host`. */
export interface Claim {
  readonly home: string;
  readonly address: string | undefined;
}

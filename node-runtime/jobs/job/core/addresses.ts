// Allocates the IPv4 addresses of jobs, and detects address collisions between guests of different homes.
import { PlumpError } from '../../../common/base/errors.ts';

/**
 * An address is 240.0.0.0/4, which no LAN uses (RFC 1112 §4), followed by the 16 bits of the home's node number and
 * 12 bits for the job. Node numbers are unique in a cluster, and so are the addresses.
 */
const FIRST_ADDRESS = 0xf000_0000;
const ADDRESSES_PER_HOME = 4096;
/** The first and the last address of a home are left out. The very last one is the broadcast address. */
const MAX_ADDRESSES = ADDRESSES_PER_HOME - 2;

/** Allocation is round-robin, so that an address that was just released is reused last. */
export class Addresses {
  #last = 0;

  /**
   * @param taken the addresses of lanes and jobs, including ended jobs that may still have a copy somewhere
   * @param home the home's node number
   * @param preferred is returned if it is free and one of this home's
   */
  next(taken: ReadonlySet<string | undefined>, home: number, preferred?: string): string {
    if (preferred !== undefined && belongsTo(home, preferred) && !taken.has(preferred)) return preferred;
    for (let step = 1; step <= MAX_ADDRESSES; step++) {
      const job = ((this.#last + step - 1) % MAX_ADDRESSES) + 1;
      const address = textOf(FIRST_ADDRESS + home * ADDRESSES_PER_HOME + job);
      if (taken.has(address)) continue;
      this.#last = job;
      return address;
    }
    throw new PlumpError('PLUMP_BUSY', `all ${MAX_ADDRESSES} job addresses of this home are in use`);
  }
}

/** Returns the network of all addresses of this address's home, as `ADDRESS/BITS`. */
export function homeNetworkOf(address: string): string {
  const value = valueOf(address);
  const size = value < FIRST_ADDRESS ? 256 : ADDRESSES_PER_HOME;
  return `${textOf(value - (value % size))}/${32 - Math.log2(size)}`;
}

/** The checkpoints of earlier releases have an address in 198.18.0.0/15, where 9 bits of the number chose a /24. */
function belongsTo(home: number, address: string): boolean {
  const value = valueOf(address);
  const formerPrefix = `198.${18 + ((home >> 8) & 1)}.${home & 255}.`;
  return Math.floor((value - FIRST_ADDRESS) / ADDRESSES_PER_HOME) === home || address.startsWith(formerPrefix);
}

function valueOf(address: string): number {
  return address.split('.').reduce((sum, byte) => sum * 256 + Number(byte), 0);
}

function textOf(address: number): string {
  return [24, 16, 8, 0].map((shift) => (address >>> shift) & 255).join('.');
}

/** Whether a guest of another home has the same address. Two homes can briefly have one number. */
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

// Distributes the unicast announcements for the addresses of a map over NICs and rounds.
import { isOnSubnet } from '../../../common/model/net/ipv4.ts';

/** A NIC through which a peer may be reachable. */
export interface OutgoingNic {
  readonly name: string;
  readonly address: string;
  readonly prefix: number;
  readonly router?: string;
}

/** The maximum number of unicasts per round. A longer list takes several rounds. */
const BATCH_SIZE = 64;

/**
 * Selects the addresses to contact through `nic`. Each address uses the NIC on its subnet, or else the first NIC that
 * has a router.
 */
export function soughtThrough(nic: string, addresses: readonly string[], nics: readonly OutgoingNic[]): string[] {
  const fallback = nics.find(({ router }) => router !== undefined) ?? nics[0];
  return addresses.filter(
    (address) => (nics.find((candidate) => isOnSubnet(address, candidate)) ?? fallback)?.name === nic,
  );
}

/** Returns the batch of addresses for this round. */
export function batchOf(addresses: readonly string[], round: number): readonly string[] {
  const parts = Math.ceil(addresses.length / BATCH_SIZE);
  const from = parts === 0 ? 0 : (round % parts) * BATCH_SIZE;
  return addresses.slice(from, from + BATCH_SIZE);
}

// The addresses of `plumpos join --peer` and `plumpos.peer=`.
import { PlumpError } from '../../base/errors.ts';
import { isHostAddress } from './ipv4.ts';

export const MAX_PEERS = 16;

/** Each word may have several addresses, separated by commas. @throws PlumpError PLUMP_USAGE */
export function parsePeers(words: readonly string[]): string[] {
  const addresses = [...new Set(words.flatMap((word) => word.split(',')).map((word) => word.trim()))];
  const invalid = addresses.find((address) => !isHostAddress(address));
  if (invalid !== undefined)
    throw new PlumpError('PLUMP_USAGE', `'${invalid.slice(0, 80)}' is not the IPv4 address of another PC`, {
      hint: "a node's screen shows its address, such as 192.168.1.7",
    });
  if (addresses.length > MAX_PEERS)
    throw new PlumpError('PLUMP_USAGE', `at most ${MAX_PEERS} peers can be named, and one is enough`);
  return addresses;
}

// Turns the host names of `join --peer` into addresses.
import { lookup } from 'node:dns/promises';
import { PlumpError } from '../../../common/base/errors.ts';
import { isHostAddress } from '../../../common/model/net/ipv4.ts';

/** A word of digits and dots is a mistyped address, which the resolver would complete in surprising ways. */
const HOST_NAME = /^(?=.*[a-z])[a-z0-9][a-z0-9._-]*$/i;

/** Other words stay as they are. @throws PlumpError PLUMP_USAGE for a name without the address of another PC */
export async function resolvePeers(
  words: readonly string[],
  say: (line: string) => void,
  addressesOf: (name: string) => Promise<string[]> = lookUp,
): Promise<string[]> {
  const addresses = [];
  for (const word of words.flatMap((each) => each.split(',')).map((each) => each.trim())) {
    if (!HOST_NAME.test(word)) {
      addresses.push(word);
      continue;
    }
    const address = (await addressesOf(word)).find(isHostAddress);
    if (address === undefined)
      throw new PlumpError('PLUMP_USAGE', `'${word.slice(0, 80)}' is not the name or IPv4 address of another PC`, {
        hint: "a node's screen shows its address, such as 192.168.1.7",
      });
    say(`${word} has the address ${address}`);
    addresses.push(address);
  }
  return addresses;
}

async function lookUp(name: string): Promise<string[]> {
  const found = await lookup(name, { family: 4, all: true }).catch(() => []);
  return found.map(({ address }) => address);
}

// node:dns/promises: IPv4 lookups. They block the event loop, so only the tools use them.
import { codedError } from '../errors.ts';
import { libc } from '../host.ts';

export async function lookup(name: string): Promise<{ readonly address: string; readonly family: 4 }> {
  const address = new Uint8Array(4);
  if (libc.engine_lookup(name, address) !== 0) throw codedError('ENOTFOUND', `getaddrinfo ENOTFOUND ${name}`);
  return { address: address.join('.'), family: 4 };
}

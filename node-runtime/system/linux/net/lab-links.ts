// Finds the programs that create network links in the native lab, whose kernel may lack their drivers.
import { existsSync } from 'node:fs';

/** Returns undefined on every member outside that lab. */
export function labLinkProgram(kind: 'wireguard' | 'ip6tnl'): string | undefined {
  const file = `/run/plumpos-lab/links/${kind}`;
  return existsSync(file) ? file : undefined;
}

// Locates the static busybox program among unpacked Debian packages.
import { existsSync } from 'node:fs';
import path from 'node:path';
import type { UnpackedPackage } from './unpack-packages.ts';

/** Returns the path of busybox: below /bin in Debian 12, and below /usr/bin in later releases. */
export function findBusybox(packages: readonly UnpackedPackage[]): string {
  const directory = packages.find(({ name }) => name === 'busybox-static')?.folder ?? '';
  const merged = path.join(directory, 'usr/bin/busybox');
  return existsSync(merged) ? merged : path.join(directory, 'bin/busybox');
}

// Chooses the directory for large temporary files.
import { existsSync } from 'node:fs';
import os from 'node:os';

const ON_DISK = '/var/tmp';

/** Returns TMPDIR if it is set. Otherwise it prefers /var/tmp, because /tmp is in RAM on Debian 13 and Fedora. */
export function largeTmp(): string {
  return process.env['TMPDIR'] === undefined && existsSync(ON_DISK) ? ON_DISK : os.tmpdir();
}

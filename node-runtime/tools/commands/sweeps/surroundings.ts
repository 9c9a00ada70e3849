// What detached work keeps of the process that submitted it, and how it treats the first minutes after a boot.
import os from 'node:os';
import { PlumpError } from '../../../common/base/errors.ts';

export type Variables = Readonly<Record<string, string>>;

export interface Surroundings {
  readonly env: Variables;
  readonly umask: number;
}

/** After a power cut, the other members may take this long to join. */
const BOOT_GRACE_S = 600;

/** The signals that the caller ignores are left out, so that the work can be cancelled even after `nohup`. */
export function ownSurroundings(): Surroundings {
  const { PLUMPOS_IGNORED_SIGNALS: _ignored, ...env } = process.env as Variables;
  const umask = process.umask(0);
  process.umask(umask);
  return { env, umask };
}

/** Node.js has replaced the bytes that are not UTF-8. @throws PlumpError PLUMP_USAGE if a value had one */
export function checkIsText(values: readonly string[]): void {
  const damaged = values.find((value) => value.includes('\ufffd'));
  if (damaged !== undefined) throw new PlumpError('PLUMP_USAGE', `${JSON.stringify(damaged)} is not valid UTF-8`);
}

/** Whether work from before the last boot should wait for members instead of failing without them. */
export function awaitsMembers(submitted: number): boolean {
  return os.uptime() < BOOT_GRACE_S && submitted < Date.now() - 1000 * os.uptime();
}

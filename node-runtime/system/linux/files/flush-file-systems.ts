// Writes file systems to their disks or servers, and reports the errors that BusyBox's sync(1) would drop.
import { constants } from 'node:os';
import { PlumpError } from '../../../common/base/errors.ts';
import { runShim } from '../process/shim.ts';

export interface FlushError {
  readonly errno: number;
  readonly text: string;
}

/** Flushes the file system of each directory. @throws PlumpError PLUMP_TIMEOUT */
export async function flushFileSystems(directories: readonly string[], timeoutMs: number): Promise<FlushError[]> {
  const { status, out } = await runShim({ args: ['flush', ...directories], timeoutMs });
  if (status === undefined)
    throw new PlumpError(
      'PLUMP_TIMEOUT',
      `flushing the job's writes to its home timed out after ${timeoutMs / 1000} s`,
    );
  return Array.from(out.matchAll(/^(\d+) (.*)$/gm), ([, errno, text = '']) => ({ errno: Number(errno), text }));
}

/** The other errors come from opening a mount point that was removed, or that the user may search but not read. */
export function isWriteError({ errno }: FlushError): boolean {
  return errno !== constants.errno.EACCES && errno !== constants.errno.ENOENT;
}

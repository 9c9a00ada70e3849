import { type ErrorCode, messageOf, PlumpError } from './errors.ts';

/** What Linux refuses a user for a reason of the user's own: no defect of ours. */
const REFUSALS: Readonly<Record<string, readonly [ErrorCode, string]>> = {
  EACCES: ['PLUMP_DENIED', 'run it as a user who has permission, or choose another directory'],
  EPERM: ['PLUMP_DENIED', 'run it as a user who has permission, or choose another directory'],
  EROFS: ['PLUMP_DENIED', 'choose another directory'],
  ENOENT: ['PLUMP_INPUT', 'the path is missing or is a dangling link; --debug shows the stack trace'],
  EISDIR: ['PLUMP_INPUT', 'expected a file, found a directory'],
  EEXIST: ['PLUMP_INPUT', 'expected a directory, found a file'],
  ENOTDIR: ['PLUMP_INPUT', 'expected a directory, found a file'],
  ENOSPC: ['PLUMP_DISK', 'free some disk space and run the same command again'],
  EDQUOT: ['PLUMP_DISK', 'free some disk space and run the same command again'],
};

/** A system call's error that the user can do something about, as a PlumpError; anything else as it is. */
export function knownError(error: unknown): unknown {
  const { code = '', syscall } = error as NodeJS.ErrnoException;
  const refusal = REFUSALS[code];
  if (refusal === undefined || syscall === undefined || error instanceof PlumpError) return error;
  if (code === 'EEXIST' && syscall !== 'mkdir') return error;
  // Node.js says: `EACCES: permission denied, mkdir '/x'`.
  return new PlumpError(refusal[0], messageOf(error).replace(`${code}: `, ''), { hint: refusal[1], cause: error });
}

// Turns system call errors that the user can fix into PlumpErrors with a hint.
import { type ErrorCode, messageOf, PlumpError } from './errors.ts';

/** The error code and hint for each errno that is caused by the user's environment and not by a defect. */
const USER_ERRORS: Readonly<Record<string, readonly [ErrorCode, string]>> = {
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

/** Returns a PlumpError for such a system call error, and any other value unchanged. */
export function knownError(error: unknown): unknown {
  const { code = '', syscall } = error as NodeJS.ErrnoException;
  const userError = USER_ERRORS[code];
  if (userError === undefined || syscall === undefined || error instanceof PlumpError) return error;
  if (code === 'EEXIST' && syscall !== 'mkdir') return error;
  // Node.js's message has the form `EACCES: permission denied, mkdir '/x'`.
  return new PlumpError(userError[0], messageOf(error).replace(`${code}: `, ''), { hint: userError[1], cause: error });
}

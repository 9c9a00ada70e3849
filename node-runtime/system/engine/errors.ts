// Creates errors with the codes and messages of Node.js, because callers tell failures apart by them.
import { ERRNO, nameOf } from './constants.ts';
import { errno, libc, stringAt } from './host.ts';

const names = new Map<number, string>();

export function errnoName(number: number): string {
  if (!names.has(number)) names.set(number, nameOf(ERRNO, number) ?? 'UNKNOWN');
  return names.get(number) as string;
}

export function errnoText(number: number): string {
  return stringAt(libc.strerror(number)).toLowerCase();
}

export function codedError(code: string, message: string): NodeJS.ErrnoException {
  return Object.assign(new Error(message), { code });
}

/** An error of node:fs, such as `ENOENT: no such file or directory, open '/x'`. */
export function fileError(syscall: string, file?: unknown, number = errno[0] as number): NodeJS.ErrnoException {
  const path = file === undefined ? undefined : String(file);
  const message = `${errnoName(number)}: ${errnoText(number)}, ${syscall}${path === undefined ? '' : ` '${path}'`}`;
  return Object.assign(codedError(errnoName(number), message), { errno: -number, syscall }, path && { path });
}

/** An error of a socket or a process, such as `connect ECONNREFUSED /run/x.sock`. */
export function systemError(syscall: string, detail = '', number = errno[0] as number): NodeJS.ErrnoException {
  const message = `${syscall} ${errnoName(number)} ${detail}`.trimEnd();
  return Object.assign(codedError(errnoName(number), message), { errno: -number, syscall });
}

/** Returns the result of a C function, or throws if it reports a failure. */
export function checked(result: number, syscall: string, detail?: string): number {
  if (result < 0) throw systemError(syscall, detail);
  return result;
}

export function abortError(signal: AbortSignal): Error {
  const error = new Error('The operation was aborted', { cause: signal.reason });
  return Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' });
}

export function unsupported(what: string): Error {
  return codedError('ERR_ENGINE_UNSUPPORTED', `${what} is not available on a 32-bit node`);
}

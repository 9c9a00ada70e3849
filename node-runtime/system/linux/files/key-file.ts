// Reads and writes key files, which hold the cluster secret as a join code on their first line.
import { chmodSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import { findUntrustedPath, pathsFrom } from '../../../common/base/trusted-path.ts';
import { decodeJoinCode, encodeJoinCode } from '../../../common/model/join-code.ts';

/** @throws PlumpError PLUMP_KEY, naming the file, if it is missing, is unreadable or holds no join code */
export function readKeyFile(file: string): Uint8Array {
  let text: string;
  try {
    text = readFileSync(file, 'latin1');
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    const message = code === 'ENOENT' ? `there is no key file ${file}` : `${file}: ${messageOf(cause)}`;
    throw new PlumpError('PLUMP_KEY', message, {
      cause,
      ...(code === 'EACCES' && { hint: 'run the command with sudo' }),
    });
  }
  try {
    return decodeJoinCode(text.trim().split('\n')[0] ?? '');
  } catch (cause) {
    const hint = cause instanceof PlumpError ? cause.hint : undefined;
    throw new PlumpError('PLUMP_KEY', `${file}: ${messageOf(cause)}`, {
      cause,
      ...(hint === undefined ? {} : { hint }),
    });
  }
}

/** Like {@link readKeyFile}, but returns undefined if the file does not exist. */
export function readKeyFileIfThere(file: string): Uint8Array | undefined {
  try {
    return readKeyFile(file);
  } catch (error) {
    if (error instanceof PlumpError && (error.cause as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

/** Writes a key file atomically, with mode 0600. */
export function writeKeyFile(file: string, secret: Uint8Array): void {
  mkdirSync(path.dirname(file), { recursive: true });
  const temporary = `${file}.new`;
  rmSync(temporary, { force: true });
  writeFileSync(temporary, `${encodeJoinCode(secret)}\n`, { mode: 0o600, flag: 'wx' });
  chmodSync(temporary, 0o600);
  renameSync(temporary, file);
}

/** Reads cluster.key in a directory. @throws PlumpError PLUMP_KEY also if another user can change it */
export function readKeyFileIn(directory: string): Uint8Array {
  const file = path.join(directory, 'cluster.key');
  const untrusted = findUntrustedPath(pathsFrom(directory, file));
  if (untrusted === undefined) return readKeyFile(file);
  throw new PlumpError('PLUMP_KEY', `${file} is not trusted: another user can change ${untrusted}`, {
    hint: `to use it anyway: --key ${file}`,
  });
}

// Stores JSON state for the next agent, and reads it back.
import { readFileSync } from 'node:fs';
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import type { Log } from '../../../common/base/log.ts';
import type { Decoder } from '../../../common/base/decoder.ts';
import { replaceFile } from './replace-file.ts';

/** Returns undefined if the file cannot be read. @throws PlumpError PLUMP_PROTOCOL if its content is damaged */
export function readState<T>(file: string, decode: Decoder<T>): T | undefined {
  let text: string;
  try {
    text = readFileSync(file, 'utf8');
  } catch {
    return undefined;
  }
  try {
    return decode(JSON.parse(text), file);
  } catch (cause) {
    throw new PlumpError('PLUMP_PROTOCOL', `${file} cannot be read`, { cause });
  }
}

/** Like {@link readState}, but logs a damaged file and returns undefined. */
export function loadState<T>(file: string, decode: Decoder<T>, log: Pick<Log, 'warn'>): T | undefined {
  try {
    return readState(file, decode);
  } catch (error) {
    log.warn(messageOf(error));
    return undefined;
  }
}

/** Writes the state atomically, readable only by root. */
export function saveState(file: string, state: unknown): void {
  replaceFile(file, JSON.stringify(state), 0o600);
}

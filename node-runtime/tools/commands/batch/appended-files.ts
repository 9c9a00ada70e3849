// Tells whether an earlier try at a job of a detached sweep has appended to a file, which a repeat would do again.
import { existsSync, readdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { bytesOf, textOf } from '../../../common/base/byte-text.ts';
import { withoutControls } from '../../../common/base/controls.ts';
import { appendTargets } from '../../../common/guesses/append-targets.ts';
import { C_CONSTANTS } from '../../../common/model/c-constants.ts';
import { appendsName } from '../../../common/model/job/appends.ts';
import { PATHS } from '../../../common/model/paths.ts';
import { readText } from '../../../system/linux/files/read-text.ts';

const directory = (): string => path.join(PATHS.undo, `${process.getuid?.()}`);
const recordOf = (number: number, job: number): string =>
  path.join(directory(), appendsName({ kind: 'sweep', number, job }) ?? '');

/** Returns why the job must not run again, if so. @param command a byte string */
export function appendRefusal(number: number, job: number, command: string): string | undefined {
  const record = readText(recordOf(number, job));
  const errors = appendTargets(command).errors.map((name) => path.resolve(bytesOf(process.cwd()), name));
  const files = record.split('\0').slice(0, -1);
  const isFull = record.length >= C_CONSTANTS.MAX_APPENDS_BYTES;
  const file = files.find((each) => !errors.includes(each));
  if (file === undefined && !isFull) return undefined;
  const cure = `check that file, and run 'plumpos sweeps retry ${number}'; with --retries, a sweep repeats such jobs`;
  return `is not repeated, because it has appended to ${withoutControls(textOf(file ?? 'many files'), '?')}: ${cure}`;
}

/** Call it once the job's result is on the disk. */
export function forgetAppends(number: number, job: number): void {
  rmSync(recordOf(number, job), { force: true });
}

export function forgetAllAppends(number: number): void {
  const prefix = path.basename(recordOf(number, 0)).slice(0, -1);
  const names = existsSync(directory()) ? readdirSync(directory()) : [];
  for (const name of names) if (name.startsWith(prefix)) rmSync(path.join(directory(), name), { force: true });
}

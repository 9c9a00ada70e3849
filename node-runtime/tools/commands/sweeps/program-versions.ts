// Notices when a program of a sweep is edited, and from which job on.
import { createHash } from 'node:crypto';
import { closeSync, openSync, readSync, statSync } from 'node:fs';
import path from 'node:path';
import { programWords } from '../../../common/guesses/command-programs.ts';
import type { SweepPrograms } from '../../client/store/sweep-rows.ts';
import type { Variables } from './surroundings.ts';

/** A file that changes more often is probably written by the jobs. */
const MAX_NOTES_PER_FILE = 10;
const CHUNK_BYTES = 2 ** 20;

/** Reads the programs of a command that runs in the working directory. */
export function programsOf(command: string, env: Variables): SweepPrograms {
  const files = programWords(command).flatMap(({ word, role }) => {
    const name = word
      .replace(/^~(?=\/)/, '$HOME')
      .replace(/\$\{?(\w+)\}?/g, (all, variable: string) => env[variable] ?? all);
    const isSearched = role === 'command' && !name.includes('/');
    const candidates = isSearched
      ? (env['PATH'] ?? '').split(':').map((directory) => path.join(directory, name))
      : [name];
    return candidates.find((file) => stampOf(file, role !== 'script') !== undefined) ?? [];
  });
  return [...new Set(files)].flatMap((file) => {
    const digest = digestOf(file);
    return digest === undefined ? [] : [{ file, digest, editedFrom: [] }];
  });
}

/** A retry goes back to earlier jobs, so an edited program loses its digest and is noted again at the first of them. */
export function programsForRetry(programs: SweepPrograms): SweepPrograms {
  return programs.map(({ file, digest, editedFrom, editsBeforeRetry = editedFrom.length }) => ({
    file,
    digest: editedFrom.length > 0 ? '' : digest,
    editedFrom,
    editsBeforeRetry,
  }));
}

export class ProgramVersions {
  /** It is replaced whenever an edit is found. */
  programs: SweepPrograms;
  /** A file is read again only when its metadata has changed. */
  readonly #stamps = new Map<string, string | undefined>();

  constructor(programs: SweepPrograms) {
    this.programs = programs;
  }

  /** Call it when a job has started. A job that was queued before an edit still runs the new version. */
  check(seq: number): void {
    for (const [index, program] of this.programs.entries()) {
      const { file, digest, editedFrom } = program;
      const stamp = stampOf(file);
      if (stamp === undefined || stamp === this.#stamps.get(file) || editedFrom.length >= MAX_NOTES_PER_FILE) continue;
      const now = digestOf(file);
      if (now === undefined) continue;
      this.#stamps.set(file, stamp);
      if (now !== digest)
        this.programs = this.programs.with(index, { ...program, digest: now, editedFrom: [...editedFrom, seq] });
    }
  }
}

/** Returns undefined unless it is a regular file. */
function stampOf(file: string, mustBeExecutable = false): string | undefined {
  try {
    const stats = statSync(file);
    const fits = stats.isFile() && (!mustBeExecutable || (stats.mode & 0o111) !== 0);
    return fits ? `${stats.ino} ${stats.size} ${stats.ctimeMs}` : undefined;
  } catch {
    return undefined;
  }
}

function digestOf(file: string): string | undefined {
  using cleanUp = new DisposableStack();
  const digest = createHash('sha256');
  const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
  try {
    const fd = cleanUp.adopt(openSync(file, 'r'), closeSync);
    for (let length = readSync(fd, chunk); length > 0; length = readSync(fd, chunk))
      digest.update(chunk.subarray(0, length));
    return digest.digest('hex');
  } catch {
    return undefined;
  }
}

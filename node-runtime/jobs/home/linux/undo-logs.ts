// Creates and removes the undo logs, and runs `homefs undo` on them. See docs/internals/undo.md.
import { readdirSync, readlinkSync, renameSync, symlinkSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import path from 'node:path';
import { PlumpError } from '../../../common/base/errors.ts';
import { writeError } from '../../../common/base/write-error.ts';
import { C_CONSTANTS } from '../../../common/model/c-constants.ts';
import type { JobUser } from '../../../common/model/job/job-spec.ts';
import { removeFile } from '../../../system/linux/files/remove-file.ts';
import { syncPath } from '../../../system/linux/files/sync-path.ts';
import { makeUserDirectory } from '../../../system/linux/files/user-directories.ts';
import { accountOf } from '../../../system/linux/process/homefs-process.ts';
import { HOMEFS_PROGRAM } from '../../../system/linux/process/native-program.ts';
import { runShim } from '../../../system/linux/process/shim.ts';
import type { UndoLogs, UndoRange, UndoRefusal, UndoReport } from '../core/undo-logs.ts';

const TIMEOUT_MS = 3_600_000;
const OUTPUT = '.out';
/** A link has the id of a job, and leads to a log with the id of its checkpoint and a number. */
const LOG_NAME = /^([0-9a-f]{8})\.(\d{1,9})(\.out)?$/;
const LINK_NAME = /^[0-9a-f]{8}(\.out)?$/;

export interface UndoFilesDeps {
  /** It has a directory for each user. */
  readonly directory: string;
  /** Returns a confined user's rules as arguments of homefs. */
  rulesOf(user: JobUser): readonly string[];
  readonly program?: string;
}

/** A user owns her directory, so root opens no file there that it has not just created. */
export class UndoFiles implements UndoLogs {
  readonly #deps: UndoFilesDeps;

  constructor(deps: UndoFilesDeps) {
    this.#deps = deps;
  }

  async begin(user: JobUser, id: string, job: string): Promise<number> {
    const directory = this.#directoryOf(user);
    try {
      makeUserDirectory(this.#deps.directory, user.uid, user.gid);
      const number = lastNumber(directory, id) + 1;
      // The number exists once the second of these does.
      for (const suffix of [OUTPUT, '']) await createLog(path.join(directory, `${id}.${number}${suffix}`), user);
      for (const each of [directory, this.#deps.directory]) await syncPath(each);
      for (const suffix of [OUTPUT, '']) link(directory, `${job}${suffix}`, `${id}.${number}${suffix}`);
      return number;
    } catch (cause) {
      throw writeError('an undo log', directory, cause);
    }
  }

  check: UndoLogs['check'] = (range, files) =>
    this.#run(range, undefined, files.map((file) => `${file.identity} ${file.path}\0`).join(''));

  apply: UndoLogs['apply'] = (range, job) => this.#run(range, job, '');

  async trim(firstNeeded: (id: string) => number): Promise<void> {
    const isNeedless = (name: string): boolean => {
      const [, id, number] = LOG_NAME.exec(name) ?? [];
      return id !== undefined && Number(number) < firstNeeded(id);
    };
    const files = readdirSync(this.#deps.directory).flatMap((user) =>
      readdirSync(path.join(this.#deps.directory, user), { withFileTypes: true }),
    );
    const needless = files.flatMap((entry) => {
      const file = path.join(entry.parentPath, entry.name);
      // A new checkpoint may replace a link as soon as this yields.
      if (entry.isSymbolicLink() && LINK_NAME.test(entry.name) && isNeedless(readlinkSync(file))) removeFile(file);
      return entry.isFile() && isNeedless(entry.name) ? file : [];
    });
    for (const file of needless) await rm(file, { force: true });
  }

  async #run({ user, id, files, output }: UndoRange, job: string | undefined, input: string): Promise<UndoReport> {
    const directory = this.#directoryOf(user);
    makeUserDirectory(this.#deps.directory, user.uid, user.gid);
    // The last log of an undo is its own.
    const last = lastNumber(directory, id) - (job === undefined ? 0 : 1);
    const series = (first: number, suffix: string): string[] =>
      Array.from({ length: Math.max(1, last - first + 1) }, (_, index) => `${id}.${first + index}${suffix}`);
    // An undo may have changed the output's file, and is logged with the other files.
    const logs = [...(output === undefined ? [] : series(output, OUTPUT)), ...series(files, '')];
    const rules = user.grant === undefined ? [] : this.#deps.rulesOf(user);
    if (user.grant !== undefined && rules.length === 0) throw new PlumpError('PLUMP_REFUSED', 'your list is unknown');
    const args = ['undo', accountOf(user), directory, job ?? '-', ...rules, '--', ...logs];
    const program = this.#deps.program ?? HOMEFS_PROGRAM;
    const { status, out, err } = await runShim({ program, args, input, timeoutMs: TIMEOUT_MS });
    if (status === 0) return reportOf(out.split('\0').slice(0, -1));
    throw new PlumpError('PLUMP_SYSTEM', `the undo has failed: ${err.trim() || 'it was interrupted'}`);
  }

  #directoryOf({ uid }: JobUser): string {
    return path.join(this.#deps.directory, `${uid}`);
  }
}

function reportOf([kind, file = '', error = '', written, ...files]: readonly string[]): UndoReport {
  return {
    ...(kind && { refusal: { kind: kind as UndoRefusal['kind'], path: file, error } }),
    ...(written && { written: Number(written) }),
    files: files.map((field) => {
      const [size, modified = ''] = field.split(' ');
      return field.startsWith('/') ? field : { size: Number(size), modified };
    }),
  };
}

function lastNumber(directory: string, id: string): number {
  return readdirSync(directory).reduce((last, name) => {
    const [, own, number, suffix] = LOG_NAME.exec(name) ?? [];
    return own === id && suffix === undefined ? Math.max(last, Number(number)) : last;
  }, 0);
}

/** A power cut must not leave an empty log, which would count as given up. */
async function createLog(name: string, { uid, gid }: JobUser): Promise<void> {
  const draft = `${name.replace(/\.\d+(\.out)?$/, '')}.0`;
  await rm(draft, { force: true });
  await using file = await open(draft, 'wx', 0o600);
  await file.chown(uid, gid);
  await file.writeFile(C_CONSTANTS.UNDO_MAGIC);
  await file.sync();
  renameSync(draft, name);
}

/** A writer takes a job without a link for one without a checkpoint, so the link is replaced in one step. */
function link(directory: string, name: string, target: string): void {
  const next = path.join(directory, 'next');
  removeFile(next);
  symlinkSync(target, next);
  renameSync(next, path.join(directory, name));
}

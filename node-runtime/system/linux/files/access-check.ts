// Checks which files a job's user can open, by running `shim access` with that user's credentials.
import os from 'node:os';
import type { JobUser } from '../../../common/model/job/job-spec.ts';
import { runShim, userRecords } from '../process/shim.ts';

/** A file that CRIU would reopen, or the /proc link of a file whose size is needed. */
export interface WantedFile {
  readonly path: string;
  /** Any of `r` and `w`. If empty, only the lookup of the path is checked. */
  readonly modes: string;
}

/** The result for one file. */
export interface FileAnswer {
  /** The errno name, such as `EACCES`. Missing if the file can be opened. */
  readonly error?: string;
  /** The file's disk usage and link count, if its size was requested. */
  readonly bytes?: number;
  readonly names?: number;
  /** The directory's path without symbolic links, if that was requested. */
  readonly realPath?: string;
}

/** One answer per file, in order. `whole` is false if the check ended before it reached every file. */
export interface FileAnswers {
  readonly answers: readonly FileAnswer[];
  readonly whole: boolean;
}

/** The credentials and the root directory to check with. */
export interface AccessContext {
  readonly user: JobUser;
  /** `/proc/PID/root` of one of the job's tasks. */
  readonly root: string;
  readonly shim?: string;
}

/** The mode that requests a file's size. The path is then resolved on this machine, not inside the job. */
export const SIZE = 's';
/** The mode that requests a directory's real path. */
export const REAL_PATH = 'p';
/** A file server that takes longer than this does not count as a reason against migration. */
const CHECK_TIMEOUT_MS = 5000;

/**
 * Checks as the job's user which files can be opened, so that the file server answers as it will during a restore. The
 * check runs in a child process, because that server may hang.
 */
export async function checkFileAccess(
  { user, root, shim }: AccessContext,
  files: readonly WantedFile[],
): Promise<FileAnswers> {
  if (files.length === 0) return { answers: [], whole: true };
  const { status, out } = await runShim({
    args: ['access'],
    records: [
      ['root', root],
      ...userRecords(user),
      ...files.map(({ path, modes }) => ['arg', `${modes || '-'}:${path}`] as const),
    ],
    timeoutMs: CHECK_TIMEOUT_MS,
    ...(shim === undefined ? {} : { program: shim }),
  });
  const answers = new Map(out.split('\n').map(parseAnswer));
  return { answers: files.map((_, index) => answers.get(index) ?? {}), whole: status === 0 };
}

/** Parses `INDEX ERRNO`, `INDEX size BYTES LINKS` or `INDEX path PATH`. */
function parseAnswer(line: string): [number, FileAnswer] {
  const [, index, realPath] = /^(\d+) path (.*)$/s.exec(line) ?? [];
  if (realPath !== undefined) return [Number(index), { realPath }];
  const [, number, bytes, names] = /^(\d+) size (\d+) (\d+)$/.exec(line) ?? [];
  if (number !== undefined) return [Number(number), { bytes: Number(bytes), names: Number(names) }];
  const [, refused, errno] = /^(\d+) (\d+)$/.exec(line) ?? [];
  return refused === undefined ? [-1, {}] : [Number(refused), { error: errorName(Number(errno)) }];
}

function errorName(errno: number): string {
  const found = Object.entries(os.constants.errno).find(([, number]) => number === errno);
  return found?.[0] ?? `error ${errno}`;
}

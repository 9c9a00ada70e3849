// Keeps a job that has not started yet on the files and the directory that its deputy holds, whatever their names are.
import { textOf } from '../../../../common/base/byte-text.ts';
import { PlumpError } from '../../../../common/base/errors.ts';
import type { Job } from '../../../job/core/job.ts';
import type { Extra, JobSpec, Stdio } from '../../../../common/model/job/job-spec.ts';
import { type DeputyFiles, isDeleted, type UserFiles } from '../user-files.ts';

type NamedFile = Extract<Stdio, { path: string }>;

const O_WRONLY = 1;
const O_RDWR = 2;
const O_DIRECTORY = 0o200000;

/**
 * Follows renamed files, and replaces those without a name by pipes, which the deputy then serves.
 * @returns whether the job's specification has changed
 * @throws PlumpError PLUMP_REFUSED if no pipe can stand in for something that was deleted
 */
export function followFiles(userFiles: UserFiles | undefined, job: Job): boolean {
  const deputy = userFiles?.ofDeputy(job.deputy);
  if (deputy === undefined) return false;
  const { spec } = job;
  const cwd = presentName(spec.cwd, deputy.nameOf('cwd'));
  if (cwd === undefined) throw deleted(`the working directory ${textOf(spec.cwd)}`);
  const stdio = spec.stdio.map((kind, fd) => (isNamed(kind) ? (follow(deputy, fd, kind) ?? 'pipe') : kind));
  const extras = spec.extras?.map(({ fd, kind }) => ({
    fd,
    kind: isNamed(kind) ? (follow(deputy, fd, kind) ?? pipeFor(kind)) : kind,
  }));
  job.spec = { ...spec, cwd, stdio, ...(extras && { extras }) };
  return filesOf(job.spec) !== filesOf(spec);
}

function isNamed(kind: Stdio | Extra['kind']): kind is NamedFile {
  return typeof kind === 'object' && 'path' in kind;
}

function follow(deputy: DeputyFiles, fd: number, file: NamedFile): NamedFile | undefined {
  const path = file.inode === undefined ? file.path : presentName(file.path, deputy.nameOf(fd));
  return path === undefined ? undefined : { ...file, path };
}

/** A deputy that is exiting has no names. */
function presentName(before: string, now: string): string | undefined {
  if (now === before || now === '') return before;
  return isDeleted(now) ? undefined : now;
}

function pipeFor({ flags, path }: NamedFile): 'in' | 'out' {
  if ((flags & (O_RDWR | O_DIRECTORY)) !== 0) throw deleted(textOf(path));
  return (flags & O_WRONLY) === 0 ? 'in' : 'out';
}

function filesOf({ cwd, stdio, extras }: JobSpec): string {
  return JSON.stringify([cwd, stdio, extras]);
}

function deleted(what: string): PlumpError {
  return new PlumpError('PLUMP_REFUSED', `${what} was deleted before the job started`);
}

// Tells whether a guest gets the filter that carries its locks of directories home (native/shim/directory-locks.h).
import { PlumpError } from '../../../common/base/errors.ts';
import type { JobSpec } from '../../../common/model/job/job-spec.ts';
import { readTask } from '../../../system/linux/process/task-facts.ts';

let canInstall: boolean | undefined;

/** A process can have only one listener, and a container's filter around the agent may have taken that. */
export function hasLockFilter({ files }: Pick<JobSpec, 'files'>): boolean {
  canInstall ??= readTask(process.pid)?.filters === 0;
  return files !== undefined && canInstall;
}

/** @throws PlumpError PLUMP_REFUSED if the job may lock a directory, and that lock would hold only on this member */
export function checkLockFilter(spec: JobSpec): void {
  if (spec.mayLockDirectory === true && spec.files !== undefined && !hasLockFilter(spec))
    throw new PlumpError(
      'PLUMP_REFUSED',
      'it may lock a directory, which a member inside a seccomp sandbox cannot pass on',
    );
}

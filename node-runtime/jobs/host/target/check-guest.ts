// The target's checks in the `restore` step: first the untrusted images, then the restored but still stopped tasks.
import { hasLockFilter } from '../linux/lock-filter.ts';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { PlumpError } from '../../../common/base/errors.ts';
import { checkImages, checkNamespaces } from '../core/image-check.ts';
import { externalMountKeys, isCoveredInTrial, type JobMount, launchMounts } from '../core/job-mounts.ts';
import { mayBeRealTime } from '../../job/core/job-limits.ts';
import { checkRestored, checkThreads, type Expected, replacedFiles } from '../core/task-check.ts';
import type { DumpRecord } from '../../../common/model/job/guest.ts';
import { HOMEFS_TYPE, type JobSpec } from '../../../common/model/job/job-spec.ts';
import { MFS } from '../../../common/model/mfs.ts';
import { mountsIn, namespacesIn, rightsIn, rootNamespacesIn } from '../../../system/criu/wire/decoded.ts';
import { isRealTime, readLimits } from '../../job/linux/process-limits.ts';
import { readMounts } from '../../../system/linux/files/mount-table.ts';
import { readText } from '../../../system/linux/files/read-text.ts';
import {
  namespaceInode,
  readHeldPaths,
  readNamespaces,
  readRootDirectory,
  readTask,
} from '../../../system/linux/process/task-facts.ts';
import type { Guest } from '../guest.ts';
import { readHeldFiles } from '../linux/held-files.ts';
import { tasksOf } from '../tasks/guest-tasks.ts';
import { isKernelFile, openedByRoot } from '../source/refused-files.ts';

const MAX_PROBLEMS_SHOWN = 5;

/**
 * Checks that the restored tasks and mounts match the job's specification and dump record.
 * @throws PlumpError PLUMP_REFUSED, which names the differences
 */
export async function checkGuest(guest: Guest, spec: JobSpec, dump: DumpRecord): Promise<void> {
  const tasks = tasksOf(guest).map((task) => ({
    ...task,
    files: readHeldPaths(task.hostPid),
    root: readRootDirectory(task.hostPid),
    namespaces: readNamespaces(task.hostPid),
    oomProtected: Number(readText(`/proc/${task.hostPid}/oom_score_adj`)) < 0,
    realTime: isRealTime(task.hostPid) || mayBeRealTime(readLimits(task.hostPid)),
  }));
  const init = tasks.find((task) => task.pid === 1);
  const mounts = init ? readMounts(init.hostPid) : [];
  const expected: Expected = {
    spec,
    dump,
    net: `net:[${namespaceInode(guest.names.namespace)}]`,
    hasLockFilter: hasLockFilter(spec),
    host: readNamespaces('self'),
    mounts: expectedMounts(guest, spec),
  };
  // The job is frozen during this check, so run it only for the rare tasks that hold a file in /proc or /sys.
  const withKernelFiles = tasks.filter(({ files }) => files.some(isKernelFile));
  const opened = await openedByRoot(
    withKernelFiles.map(({ hostPid }) => hostPid),
    spec.user,
  );
  const processes = new Set(tasks.map(({ hostPid }) => hostPid));
  const threadIds = guest.cgroup.threads().filter((thread) => !processes.has(thread));
  const threads = threadIds.flatMap((thread) => readTask(thread) ?? []);
  const problems = [...checkRestored(tasks, mounts, expected), ...checkThreads(threads, expected), ...opened];
  problems.push(...replacedFiles(dump, readHeldFiles(tasks, spec)));
  if (problems.length > 0)
    throw new PlumpError(
      'PLUMP_REFUSED',
      `the restored job differs from the dumped one: ${problems.slice(0, MAX_PROBLEMS_SHOWN).join('; ')}`,
    );
}

/** The mounts that a job has on any host. A mask is optional if this machine's /proc lacks the file. */
function expectedMounts(guest: Guest, spec: JobSpec): Expected['mounts'] {
  const types: Partial<Record<JobMount['kind'], string>> = {
    homefs: HOMEFS_TYPE,
    bind: 'proc',
    mask: 'tmpfs',
    empty: 'tmpfs',
    mfs: 'tmpfs',
    text: 'tmpfs',
  };
  const typeOf = (mount: JobMount) => {
    if (mount.kind === 'empty' && mount.source !== '') return HOMEFS_TYPE;
    if (!guest.isTrial || !isCoveredInTrial(mount))
      return mount.target === '/dev' ? 'tmpfs' : (types[mount.kind] ?? mount.kind);
    return spec.files?.volumes.some(({ path, isFile }) => isFile && path === mount.target) ? 'tmpfs' : 'overlay';
  };
  const mounts = launchMounts(spec, guest.paths, guest.ref).map((mount) => ({
    path: mount.target,
    type: typeOf(mount),
    // The empty directory is absent if the directory that it would cover is gone.
    // The kernel unmounts a `text` mount when home replaces the file below it.
    optional: ['empty', 'mfs', 'text'].includes(mount.kind) || (mount.kind === 'mask' && !existsSync(mount.target)),
  }));
  // The list has /mfs as an empty directory, which it is on a member that lacks it.
  const mfs = spec.mounts.flatMap(({ path, mfs: isMfs }) => (isMfs ? [{ path, type: MFS.type, optional: true }] : []));
  return [...mounts, ...mfs];
}

/** Checks the images before CRIU reads them as root. @throws PlumpError PLUMP_REFUSED, PLUMP_PROTOCOL */
export function checkGuestImages(guest: Guest, spec: JobSpec): void {
  const { images } = guest.paths;
  const read = (pattern: RegExp) =>
    readdirSync(images).flatMap((name) => (pattern.test(name) ? [readFileSync(`${images}/${name}`)] : []));
  const problems = [
    ...checkNamespaces(
      read(/^inventory\.img$/).flatMap(rootNamespacesIn),
      read(/^ids-\d+\.img$/).flatMap(namespacesIn),
    ),
    ...checkImages(
      read(/^core-\d+\.img$/).flatMap(rightsIn),
      read(/^mountpoints-\d+\.img$/).flatMap(mountsIn),
      spec.user,
      expectedMounts(guest, spec).map(({ path }) => path),
      externalMountKeys(spec),
    ),
  ];
  if (problems.length > 0)
    throw new PlumpError(
      'PLUMP_REFUSED',
      `the images are refused: ${problems.slice(0, MAX_PROBLEMS_SHOWN).join('; ')}`,
    );
}

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { PlumpError } from '../base/errors.ts';
import { checkImages, checkNamespaces } from './core/image-check.ts';
import { handedMounts, type JobMount, launchMounts } from './core/job-mounts.ts';
import { mayBeRealTime } from '../job/core/job-limits.ts';
import { checkRestored, checkThreads, type Expected } from './core/task-check.ts';
import type { DumpRecord } from '../model/guest.ts';
import type { JobSpec } from '../model/job-spec.ts';
import { mountsIn, namespacesIn, rightsIn, rootNamespacesIn } from '../criu/wire/decoded.ts';
import { isRealTime, readLimits } from '../job/linux/process-limits.ts';
import { readMounts } from '../linux/mount-table.ts';
import { readText } from '../linux/read-text.ts';
import { namespaceInode, readHeldPaths, readNamespaces, readRootDirectory, readTask } from '../linux/task-facts.ts';
import type { Guest } from './guest.ts';
import { tasksOf } from './quiesce-guest.ts';
import { isKernels, openedByRoot } from './refused-files.ts';

const SHOWN = 5;

/** f7 step 10: every task and every mount is as it was when the job left. @throws PlumpError PLUMP_REFUSED that names what is not. */
export async function checkGuest(guest: Guest, spec: JobSpec, dump: DumpRecord): Promise<void> {
  const tasks = tasksOf(guest).map((task) => ({
    ...task,
    files: readHeldPaths(task.hostPid),
    root: readRootDirectory(task.hostPid),
    namespaces: readNamespaces(task.hostPid),
    spared: Number(readText(`/proc/${task.hostPid}/oom_score_adj`)) < 0,
    realTime: isRealTime(task.hostPid) || mayBeRealTime(readLimits(task.hostPid)),
  }));
  const first = tasks.find((task) => task.pid === 1);
  const mounts = first ? readMounts(first.hostPid) : [];
  const expected: Expected = {
    spec,
    dump,
    net: `net:[${namespaceInode(guest.names.namespace)}]`,
    host: readNamespaces('self'),
    mounts: expectedMounts(guest, spec),
  };
  // The job stands still meanwhile, and hardly any has such a file.
  const suspects = tasks.filter(({ files }) => files.some(isKernels));
  const opened = await openedByRoot(
    suspects.map(({ hostPid }) => hostPid),
    spec.user,
  );
  const processes = new Set(tasks.map(({ hostPid }) => hostPid));
  const others = guest.cgroup.threads().filter((thread) => !processes.has(thread));
  const threads = others.flatMap((thread) => readTask(thread) ?? []);
  const wrong = [...checkRestored(tasks, mounts, expected), ...checkThreads(threads, spec), ...opened];
  if (wrong.length > 0)
    throw new PlumpError(
      'PLUMP_REFUSED',
      `the restored job differs from the dumped one: ${wrong.slice(0, SHOWN).join('; ')}`,
    );
}

/** The mounts a job of this specification has, wherever it is. What a machine's /proc has not need not be covered. */
function expectedMounts(guest: Guest, spec: JobSpec): Expected['mounts'] {
  const ends = { home: guest.ref.home, self: guest.world.self };
  const types: Partial<Record<JobMount['kind'], string>> = { bind: 'proc', mask: 'tmpfs', empty: 'tmpfs' };
  return launchMounts(spec, guest.paths, ends).map(({ kind, target }) => ({
    path: target,
    type: target === '/dev' ? 'tmpfs' : (types[kind] ?? kind),
    // An empty folder goes with the one that it covers.
    optional: kind === 'empty' || (kind === 'mask' && !existsSync(target)),
  }));
}

/** The images themselves, before CRIU reads them as root. @throws PlumpError PLUMP_REFUSED, PLUMP_PROTOCOL */
export function checkGuestImages(guest: Guest, spec: JobSpec): void {
  const { images } = guest.paths;
  const read = (pattern: RegExp) =>
    readdirSync(images).flatMap((name) => (pattern.test(name) ? [readFileSync(`${images}/${name}`)] : []));
  const wrong = [
    ...checkNamespaces(
      read(/^inventory\.img$/).flatMap(rootNamespacesIn),
      read(/^ids-\d+\.img$/).flatMap(namespacesIn),
    ),
    ...checkImages(
      read(/^core-\d+\.img$/).flatMap(rightsIn),
      read(/^mountpoints-\d+\.img$/).flatMap(mountsIn),
      spec.user,
      expectedMounts(guest, spec).map(({ path }) => path),
      handedMounts(spec),
    ),
  ];
  if (wrong.length > 0)
    throw new PlumpError('PLUMP_REFUSED', `the images are refused: ${wrong.slice(0, SHOWN).join('; ')}`);
}

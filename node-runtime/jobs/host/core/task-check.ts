// Compares the restored tasks and mounts of a job, as the kernel reports them, with what the job is allowed to have.
import { textOf } from '../../../common/base/byte-text.ts';
import type { DumpRecord, HeldFile } from '../../../common/model/job/guest.ts';
import { isSameInode, type JobSpec } from '../../../common/model/job/job-spec.ts';
import type { TaskStatus } from '../../../common/model/job/task.ts';

/** A restored task, as the kernel shows it. */
export interface RestoredTask extends Omit<TaskStatus, 'hostPid' | 'tracer'> {
  readonly files: readonly string[];
  /** `/`, unless the task has called chroot. */
  readonly root: string;
  readonly namespaces: Readonly<Record<string, string>>;
  /** The task has a real-time scheduling policy, or its limits allow it to take one. */
  readonly realTime: boolean;
  /** The task has a negative oom_score_adj, so the OOM killer prefers other processes. */
  readonly oomProtected: boolean;
}

/** A thread of a restored task. */
export type RestoredThread = Omit<TaskStatus, 'hostPid' | 'tracer'>;

/** A mount of the restored job. */
export interface RestoredMount {
  readonly path: string;
  readonly type: string;
  readonly options: readonly string[];
}

/** What a restored job is compared with. */
export interface Expected {
  readonly spec: JobSpec;
  readonly dump: DumpRecord;
  /** `net:[INODE]` of the network namespace that was created for the job. */
  readonly net: string;
  /** Its tasks have inherited the filter for locks of directories, which does not count as their own. */
  readonly hasLockFilter: boolean;
  /** The host's own namespaces. */
  readonly host: Readonly<Record<string, string>>;
  /** The mounts that the job must have or, if optional, may have. */
  readonly mounts: readonly { readonly path: string; readonly type: string; readonly optional?: boolean }[];
}

const NO_CAPABILITIES = /^0+$/;
/** The mounts that may contain devices, apart from the masks in /proc. */
const DEVICE_MOUNTS = new Set(['/dev', '/dev/pts']);
const PRIVATE_NAMESPACES = ['mnt', 'pid', 'ipc', 'uts'];

/**
 * Returns the problems that forbid a restored job to run, or an empty list. The check is needed because images are
 * only as trustworthy as the host that wrote them.
 */
export function checkRestored(
  tasks: readonly RestoredTask[],
  mounts: readonly RestoredMount[],
  expected: Expected,
): string[] {
  const { dump } = expected;
  const known = new Map(dump.tasks.map((task) => [task.pid, task]));
  // CRIU does not tell hard links apart, so a task may be restored with the name under which another task held a file.
  const held = new Set(dump.tasks.flatMap(({ files }) => files.map(withoutDeletedSuffix)));
  const missing = dump.tasks.filter((task) => !tasks.some(({ pid }) => pid === task.pid));
  return [
    ...missing.map(({ pid }) => `task ${pid} is missing`),
    ...tasks.flatMap((task) => {
      const before = known.get(task.pid);
      const problems = before
        ? [
            ...privilegeProblems(task, expected),
            ...isolationProblems(task, expected),
            ...changesSinceDump(task, before, held),
          ]
        : ['is not in the dump record'];
      return problems.map((problem) => `task ${task.pid} ${problem}`);
    }),
    ...mountProblems(mounts, expected),
  ];
}

/** Checks the credentials of threads. Each thread has its own, which can differ from those of its process. */
export function checkThreads(threads: readonly RestoredThread[], expected: Expected): string[] {
  return threads.flatMap((thread) =>
    credentialProblems(thread, expected).map((problem) => `thread ${thread.pid} ${problem}`),
  );
}

/**
 * CRIU opens files by name, and home may have given a name to another file since the dump. If that happened before the
 * source listed the job's files, the list lacks the name, and the task's file counts as deleted.
 */
export function replacedFiles({ files, tasks }: DumpRecord, restored: readonly HeldFile[]): string[] {
  if (files === undefined) return [];
  const inodes = new Map(files.map(({ path, inode }) => [path, inode]));
  const held = new Set(tasks.flatMap((task) => task.files));
  const isOther = ({ path, inode }: HeldFile) =>
    inodes.has(path)
      ? inode !== undefined && !isSameInode(inodes.get(path) ?? inode, inode)
      : held.has(`${path} (deleted)`);
  return restored.filter(isOther).map(({ path }) => `${textOf(path)} was replaced by another file`);
}

function privilegeProblems(task: RestoredTask, expected: Expected): string[] {
  return [
    ...credentialProblems(task, expected),
    ...(task.oomProtected ? ['is protected from the OOM killer'] : []),
    ...(task.realTime ? ['may use real-time scheduling'] : []),
  ];
}

function credentialProblems(task: RestoredThread, { spec: { user }, hasLockFilter }: Expected): string[] {
  const sorted = (ids: readonly number[]) => [...new Set(ids)].toSorted((a, b) => a - b).join();
  return [
    ...(task.uids.every((id) => id === user.uid) ? [] : [`has uid ${task.uids.join()}`]),
    ...(task.gids.every((id) => id === user.gid || user.groups.includes(id)) ? [] : [`has gid ${task.gids.join()}`]),
    ...(sorted(task.groups) === sorted(user.groups) ? [] : [`has groups ${task.groups.join()}`]),
    ...(task.noNewPrivileges ? [] : ['may gain privileges']),
    ...(task.capabilities.every((set) => NO_CAPABILITIES.test(set)) ? [] : ['has capabilities']),
    ...(task.filters > Number(hasLockFilter) ? [] : ['has no seccomp filter']),
  ];
}

function isolationProblems(task: RestoredTask, { net, host }: Expected): string[] {
  return [
    ...(task.state === 'T' ? [] : [`is not stopped (${task.state})`]),
    ...(task.root === '/' ? [] : [`has the root directory ${task.root}`]),
    ...(task.namespaces['net'] === net ? [] : ['is in another network namespace']),
    ...(task.namespaces['user'] === host['user'] ? [] : ['has a user namespace']),
    ...PRIVATE_NAMESPACES.flatMap((name) =>
      task.namespaces[name] === host[name] ? [`is in the host's ${name} namespace`] : [],
    ),
  ];
}

function changesSinceDump(
  task: RestoredTask,
  before: DumpRecord['tasks'][number],
  held: ReadonlySet<string>,
): string[] {
  const unexpected = task.files.filter((path) => !isDeleted(path) && !held.has(path));
  return [
    ...(task.name === before.name ? [] : [`is called '${task.name}', not '${before.name}'`]),
    ...unexpected.slice(0, 3).map((path) => `holds ${path}, which was not open at the dump`),
  ];
}

/** A deleted file has a different name after a restore. That is harmless: it was opened with the user's rights. */
function isDeleted(path: string): boolean {
  return path.endsWith(' (deleted)');
}

function withoutDeletedSuffix(path: string): string {
  return path.replace(/ \(deleted\)$/, '');
}

function mountProblems(mounts: readonly RestoredMount[], { mounts: wanted }: Expected): string[] {
  const key = (mount: { path: string; type: string }) => `${mount.path} (${mount.type})`;
  const actual = mounts.map(key);
  const expected = wanted.map(key);
  const missing = wanted.filter((mount) => !mount.optional && !actual.includes(key(mount)));
  const unrestricted = mounts.filter((mount) => !mount.options.includes('nosuid') || !holdsNoDevices(mount));
  const writable = mounts.filter(
    (mount) => ['/sys', '/proc/sys'].includes(mount.path) && !mount.options.includes('ro'),
  );
  return [
    ...actual.filter((mount) => !expected.includes(mount)).map((mount) => `${mount} was not mounted before`),
    ...missing.map((mount) => `${key(mount)} is not mounted any more`),
    ...unrestricted.map((mount) => `${mount.path} allows setuid programs or devices`),
    ...writable.map((mount) => `${mount.path} is writable`),
  ];
}

/** A mask in /proc is allowed to be a device: it is the job's own /dev/null. */
function holdsNoDevices({ path, type, options }: RestoredMount): boolean {
  return options.includes('nodev') || DEVICE_MOUNTS.has(path) || (path.startsWith('/proc/') && type === 'tmpfs');
}

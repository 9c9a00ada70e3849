// Inspects the tasks of a guest for obstacles. `ps --why`, every migration and checkpoint, and the dump all ask here.
import { type ResourceTraits, obstaclesOfTasks, type TaskTraits } from '../core/eligibility.ts';
import type { JobUser } from '../../../common/model/job/job-spec.ts';
import { type OpenResource, readOpenResources } from '../linux/open-resources.ts';
import {
  readDescriptors,
  readNamespaces,
  readTask,
  readWorkingDirectory,
} from '../../../system/linux/process/task-facts.ts';
import type { TaskStatus } from '../../../common/model/job/task.ts';
import { displayable, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import { outsidePeers } from '../linux/unix-peers.ts';
import { findBatchCalls, findWalks } from '../linux/unfinished-work.ts';
import type { Guest } from '../guest.ts';
import { mapTasks } from '../tasks/map-tasks.ts';
import { mfsObstacles } from '../files/mfs-obstacles.ts';
import { type Holder, refusals } from './refused-files.ts';
import { guardOf } from '../guard/guard-state.ts';
import { GUEST_HOOKS } from '../hooks.ts';
import { mappedLockObstacles } from '../files/mapped-locks.ts';
import { pidfdObstacles } from './pidfd-obstacles.ts';
import { TaskBlocked } from '../../../system/linux/process/task-reader.ts';

/** The tasks of a job and the environment in which they run. */
export interface JobTasks {
  /** Host PIDs. */
  readonly pids: readonly number[];
  /** The host PID of the shim, which is not PID 1 in a job that stays. */
  readonly init?: number | undefined;
  readonly user: JobUser;
  /** The file of the job's network namespace. It is absent if the job uses its home's network. */
  readonly namespaceFile?: string;
  /** The shim executable to use instead of the installed one. */
  readonly shim?: string;
  /** The version of the CRIU that would dump them. */
  readonly criu?: string | undefined;
  /** The PID of the job's guard, which steps aside for CRIU. */
  readonly guard?: number | undefined;
  /**
   * CRIU has dumped the tasks, so no system call is under way. The two checks that start a program are left out of the
   * pause: the dump itself fails on an outside socket, and the restore on a file that cannot be opened.
   */
  readonly isDumped?: boolean;
}

/** Returns the reasons why this guest cannot migrate now, or an empty list if it can. */
export async function cantMove(guest: Guest, { isDumped = false } = {}): Promise<Obstacle[]> {
  try {
    return await inspectGuest(guest, isDumped);
  } catch (error) {
    if (error instanceof TaskBlocked) return [...error.obstacles];
    throw error;
  }
}

async function inspectGuest(guest: Guest, isDumped: boolean): Promise<Obstacle[]> {
  const { names, address, spec } = guest;
  const ofTasks = await findMigrationObstacles({
    pids: guest.cgroup.pids(),
    init: guest.record.pid,
    user: spec.user,
    guard: guardOf(guest)?.pid,
    criu: guest.context.criuVersion(),
    isDumped,
    ...(address === undefined ? {} : { namespaceFile: names.namespace }),
  });
  const ofHooks = GUEST_HOOKS.flatMap((hook) => hook.obstacles?.(guest) ?? []);
  return displayable([...ofHooks, ...ofTasks, ...(await mappedLockObstacles(guest, isDumped))]);
}

/** Lists what CRIU could not dump or restore. It does not stop the tasks. */
export async function findMigrationObstacles(tasks: JobTasks): Promise<Obstacle[]> {
  const found = await mapTasks(tasks.pids, async (pid) => {
    const read = readTask(pid);
    if (read === undefined) return [];
    const task = read.tracer === tasks.guard ? { ...read, tracer: 0 } : read;
    // The shim closes its mount of the message queues in the `quiet` step.
    const counts = ({ elsewhere }: OpenResource) => pid !== tasks.init || elsewhere !== 'mqueue';
    return [{ task, pid, resources: (await readOpenResources(pid)).filter(counts) }];
  });
  const holders = found.flat();
  const running = tasks.isDumped === true ? [] : holders;
  const peers = await peersOutside(running, tasks);
  const refused = await refusals(running, tasks);
  const traits = await mapTasks(holders, async ({ task, pid, resources }) => {
    const calls = tasks.isDumped === true ? [] : await findBatchCalls(pid);
    const holder = { pid, resources };
    const others = [
      ...mfsObstacles(holder),
      ...pidfdObstacles(holder, tasks.criu),
      ...(await findWalks(pid)),
      ...calls,
    ];
    return traitsOf(task, withPeers(resources, peers), [...(refused.get(pid) ?? []), ...others]);
  });
  return obstaclesOfTasks(traits, readNamespaces('self').user);
}

/**
 * Maps each unix socket (`socket:[INODE]`) that is connected to something outside the job to its peer's path. The
 * shim's sockets are ignored: they lead to the relay, and the `quiet` step closes them.
 */
async function peersOutside(
  holders: readonly (Holder & { readonly task: TaskStatus })[],
  { namespaceFile, init }: JobTasks,
): Promise<ReadonlyMap<string, string>> {
  const programs = holders.filter(({ task }) => task.pid !== 1 && task.hostPid !== init);
  const inodes = programs.flatMap(unixSockets);
  if (namespaceFile === undefined || inodes.length === 0) return new Map();
  const found = [...(await outsidePeers(namespaceFile, inodes, new Set(holders.flatMap(unixSockets))))];
  if (found.length === 0) return new Map();
  // A socket that was closed during the listing also looks foreign, so report only those that are still open.
  const stillOpen = new Set(programs.flatMap(({ pid }) => readDescriptors(pid).map(({ target }) => target)));
  return new Map(
    found.map(([inode, name]) => [`socket:[${inode}]`, name] as const).filter(([key]) => stillOpen.has(key)),
  );
}

function unixSockets({ resources }: Holder): number[] {
  const unix = resources.filter(({ protocol }) => protocol?.startsWith('UNIX'));
  return unix.map(({ target }) => Number(/^socket:\[(\d+)\]$/.exec(target)?.[1]));
}

function withPeers(resources: readonly OpenResource[], peers: ReadonlyMap<string, string>): ResourceTraits[] {
  return resources.map((resource) => {
    const peer = peers.get(resource.target);
    return peer === undefined ? resource : { ...resource, peer };
  });
}

function traitsOf(task: TaskStatus, held: readonly ResourceTraits[], refused: readonly Obstacle[]): TaskTraits {
  const { hostPid, pid, name } = task;
  const tracer = task.tracer === 0 ? undefined : (readTask(task.tracer)?.name ?? 'a program');
  return {
    pid,
    name,
    ...(tracer === undefined ? {} : { tracer }),
    userNamespace: readNamespaces(hostPid).user,
    cwd: readWorkingDirectory(hostPid),
    held,
    refused,
  };
}

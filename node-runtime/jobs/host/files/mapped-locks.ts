// The locks that only a guest's mappings hold, and that no file server knows. CRIU would drop them silently.
import { stat } from 'node:fs/promises';
import { obstacle, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import type { QuiesceRecord } from '../../../common/model/job/guest.ts';
import { linkOf } from '../../../common/model/job/mapping.ts';
import { Guest } from '../guest.ts';
import { findMappedLocks, type MappedLock } from '../../../system/linux/process/mapped-locks.ts';
import { mapTasks } from '../tasks/map-tasks.ts';
import { readMappings } from '../../../system/linux/process/mappings.ts';
import { readTask } from '../../../system/linux/process/task-facts.ts';

/** The ticket that makes the target's server queue for a lock, which the source releases only when it is killed. */
const QUEUE_TICKET = '0:0';
const MEMORY_FILE = /^\/(dev\/(shm|scratch)\/|memfd:)/;

/** Lists the mapped locks of a stopped guest that does not use homefs. */
export async function readMappedLocks(guest: Guest): Promise<QuiesceRecord['locks']> {
  const locks = guest.spec.files === undefined ? await locksOf(guest) : [];
  return locks.map(({ pid, mapping, isFlock, isWrite, start, end }) => ({
    inside: readTask(pid)?.pid ?? pid,
    fd: 0,
    kind: isFlock ? 'flock' : 'ofd',
    mode: isWrite ? 'write' : 'read',
    start,
    end,
    file: QUEUE_TICKET,
    mapping: Number(mapping.start),
  }));
}

export async function mappedLockObstacles(guest: Guest): Promise<Obstacle[]> {
  return (await Promise.all((await locksOf(guest)).map(obstaclesOfLock))).flat();
}

/** A host opens the system's files by itself, so home would not learn when such a mapping ends. */
async function obstaclesOfLock({ pid, mapping, isWrite, isAwaited, isUncertain }: MappedLock): Promise<Obstacle[]> {
  const { name: path } = mapping;
  const file = await stat(`/proc/${pid}/${linkOf(mapping)}`).catch(() => undefined);
  if (isUncertain || MEMORY_FILE.test(path) || file?.uid === 0) return [obstacle('mapped-lock', { path })];
  return isWrite && isAwaited ? [obstacle('awaited-lock', { path })] : [];
}

/** Programs, libraries and /usr are left out, so that most jobs need no search during their pause. */
async function locksOf({ cgroup, spec }: Guest): Promise<MappedLock[]> {
  const isLocal = (name: string) =>
    MEMORY_FILE.test(name) || (spec.files === undefined && /^\/(?!usr\/|dev\/|SYSV)/.test(name));
  const processes = await mapTasks(cgroup.pids(), async (pid) => {
    const local = (await readMappings(pid, 'maps')).filter(({ name }) => isLocal(name));
    const code = new Set(local.filter(({ permissions }) => permissions.includes('x')).map(({ file }) => file));
    return { pid, mappings: local.filter(({ file }) => !code.has(file)) };
  });
  return await findMappedLocks(processes);
}

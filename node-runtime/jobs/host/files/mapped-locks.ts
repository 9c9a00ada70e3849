// The locks that only a guest's mappings hold. CRIU would drop them silently.
import { obstacle, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import type { Mapping } from '../../../common/model/job/mapping.ts';
import { runShim } from '../../../system/linux/process/shim.ts';
import { clientDirectory } from '../core/job-mounts.ts';
import type { Guest } from '../guest.ts';
import { findMappedLocks, type MappingProcess } from '../../../system/linux/process/mapped-locks.ts';
import { mapTasks } from '../tasks/map-tasks.ts';
import { readMappings } from '../../../system/linux/process/mappings.ts';

const LIST_TIMEOUT_MS = 10_000;
const MEMORY_FILE = /^\/(dev\/(shm|scratch)\/|memfd:)/;

/** @param isDumped the guest is in its pause, where the dump itself asks homefs */
export async function mappedLockObstacles(guest: Guest, isDumped: boolean): Promise<Obstacle[]> {
  const all = await mappedFiles(guest);
  const inMemory = all.map(({ pid, mappings }) => ({
    pid,
    mappings: mappings.filter(({ name }) => MEMORY_FILE.test(name)),
  }));
  const ofKernel = (await findMappedLocks(inMemory)).map(({ mapping }) =>
    obstacle('mapped-lock', { path: mapping.name }),
  );
  return [...ofKernel, ...(isDumped || !all.some(hasData) ? [] : await obstaclesInHomefs(guest, all))];
}

async function obstaclesInHomefs({ ref, spec }: Guest, processes: readonly MappingProcess[]): Promise<Obstacle[]> {
  if (spec.files === undefined) return [];
  const args = ['stuck', ref.id, clientDirectory(ref.home, spec.files), ...processes.map(({ pid }) => `${pid}`)];
  const lines = new Set((await runShim({ args, timeoutMs: LIST_TIMEOUT_MS })).out.split('\n'));
  const stuck = processes.flatMap(({ pid, mappings }) => mappings.filter(({ start }) => lines.has(`${pid} ${start}`)));
  return stuck.map(({ name }) => obstacle('mapped-lock', { path: name }));
}

function mappedFiles({ cgroup }: Guest): Promise<MappingProcess[]> {
  const isFile = ({ name }: Mapping) => MEMORY_FILE.test(name) || /^[/](?!dev[/]|SYSV)/.test(name);
  return mapTasks(cgroup.pids(), async (pid) => ({ pid, mappings: (await readMappings(pid, 'maps')).filter(isFile) }));
}

/** Most jobs map only programs, libraries and /usr, and need no search. */
function hasData({ mappings }: MappingProcess): boolean {
  const code = new Set(mappings.filter(({ permissions }) => permissions.includes('x')).map(({ file }) => file));
  return mappings.some(({ file, name }) => !code.has(file) && !name.startsWith('/usr/'));
}

// Decides whether the state of a process tree can be copied into a job.
import { walObstacles } from '../../../jobs/host/core/eligibility.ts';
import { closingWalkObstacle } from '../../../jobs/job/core/directory-walk.ts';
import type { Mapping } from '../../../common/model/job/mapping.ts';
import { distinct, inProcess, obstacle, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import type { DescriptorPlan } from './descriptors.ts';
import type { ProcessFacts, ProcessTree } from './process.ts';
import { copiedFileOf, fileObstacle, pathObstacle, type Surroundings } from './surroundings.ts';
import { timerObstacles } from './timers.ts';
import { obstacleOfObject } from './kernel-objects.ts';

/** The mappings that the kernel provides to every process. */
export const KERNEL_MAPPING = /^\[(vdso|vvar\w*|vsyscall|uprobes)\]$/;

/** The VmFlags of mappings that cannot be recreated. */
const REFUSED_FLAGS: Readonly<Record<string, Obstacle>> = {
  ht: obstacle('huge-pages'),
  io: obstacle('device-memory'),
  pf: obstacle('device-memory'),
  sl: obstacle('sealed-memory'),
  um: obstacle('kernel-object', { name: 'userfaultfd' }),
  uw: obstacle('kernel-object', { name: 'userfaultfd' }),
  ui: obstacle('kernel-object', { name: 'userfaultfd' }),
};
const FOUR_GB = 2n ** 32n;
const SIGCHLD = 17;

/** Returns the reasons why the tree cannot be captured, or an empty list. */
export function captureObstacles(tree: ProcessTree, around: Surroundings, { refused }: DescriptorPlan): Obstacle[] {
  const reasons = tree.flatMap((process) =>
    [
      ...processObstacles(process, tree),
      ...ownPaths(process, around).flatMap((path) => pathObstacle(path, tree, around) ?? []),
      ...walObstacles(process.descriptors.map(({ target }) => target)),
      ...process.mappings.flatMap((mapping) => mappingObstacle(mapping, tree, around) ?? []),
      ...process.descriptors.flatMap((descriptor) => refused.get(descriptor) ?? []),
    ].map((reason) => (process === tree[0] ? reason : aboutDescendant(reason, process))),
  );
  const unused = around.files.filter(({ descriptors, mappings }) => descriptors.length + mappings.length === 0);
  return distinct([...reasons, ...unused.flatMap((file) => fileObstacle(file, around) ?? [])]);
}

/** A program that has been replaced is judged by its mapping. */
function ownPaths({ executable, cwd, mappings }: ProcessFacts, around: Surroundings): string[] {
  const code = mappings.find(({ name }) => name === executable);
  return code !== undefined && copiedFileOf(code, around) !== undefined ? [cwd] : [executable, cwd];
}

export function aboutDescendant(found: Obstacle, { name, pid }: Pick<ProcessFacts, 'name' | 'pid'>): Obstacle {
  return inProcess(found, `its child ${name}`, pid);
}

function processObstacles(process: ProcessFacts, [first]: ProcessTree): Obstacle[] {
  const vdso = process.mappings.find(({ name }) => name === '[vdso]');
  const isSameUser = JSON.stringify(process.user) === JSON.stringify(first.user);
  const walk = closingWalkObstacle(process.name, process.argv);
  return [
    ...(walk === undefined ? [] : [walk]),
    ...(vdso === undefined ? [obstacle('no-vdso')] : vdso.start < FOUR_GB ? [obstacle('32-bit-program')] : []),
    ...(process.group === first.group ? [] : [obstacle('process-group')]),
    ...(isSameUser ? [] : [obstacle('groups')]),
    ...(process.isRealTime ? [obstacle('real-time')] : []),
    ...timerObstacles(process),
    ...(process.oomScoreAdj < 0 ? [obstacle('oom-protected')] : []),
    ...(process.exitSignal === SIGCHLD ? [] : [obstacle('exit-signal')]),
  ];
}

function mappingObstacle(mapping: Mapping, tree: ProcessTree, around: Surroundings): Obstacle | undefined {
  const { name, file, flags } = mapping;
  if (KERNEL_MAPPING.test(name)) return undefined;
  if (mapping.hasProtectionKey) return obstacle('protection-keys');
  if (name.startsWith('anon_inode:')) return obstacleOfObject(name) ?? obstacle('mapped-object', { name });
  const copied = copiedFileOf(mapping, around);
  const ofFlags = flags.map((flag) => REFUSED_FLAGS[flag]).find(Boolean);
  if (copied !== undefined) return fileObstacle(copied, around) ?? ofFlags;
  const reason = (name.startsWith('/') ? pathObstacle(name, tree, around) : undefined) ?? ofFlags;
  if (reason !== undefined || file === undefined) return reason;
  if (!name.startsWith('/')) return obstacle('shared-memory', { name });
  const outsider = mapping.permissions.endsWith('s') ? around.outsiders?.get(file)?.pid : undefined;
  return outsider === undefined ? undefined : obstacle('outside-memory', { name, pid: outsider });
}

// Decides whether the state of a process tree can be copied into a job, and words the reasons if not.
import { closingWalkReason } from '../../job/core/directory-walk.ts';
import type { Mapping } from '../../model/mapping.ts';
import type { DescriptorPlan } from './descriptors.ts';
import type { ProcessFacts, ProcessTree } from './process.ts';
import { pathReason, type Surroundings } from './surroundings.ts';

/** The mappings that the kernel provides to every process. */
export const KERNEL_MAPPING = /^\[(vdso|vvar\w*|vsyscall|uprobes)\]$/;

/** The VmFlags of mappings that cannot be recreated. */
const REFUSED_FLAGS: Readonly<Record<string, string>> = {
  ht: 'huge pages',
  io: 'device memory',
  pf: 'device memory',
  sl: 'sealed memory',
  um: 'userfaultfd',
  uw: 'userfaultfd',
  ui: 'userfaultfd',
};
const FOUR_GB = 2n ** 32n;
const SIGCHLD = 17;

/** Returns the reasons why the tree cannot be captured, or an empty list. */
export function captureReasons(tree: ProcessTree, around: Surroundings, { refused }: DescriptorPlan): string[] {
  const reasons = tree.flatMap((process) =>
    [
      ...processReasons(process, tree),
      ...[process.executable, process.cwd].flatMap((path) => pathReason(path, tree, around) ?? []),
      ...process.mappings.flatMap((mapping) => mappingReason(mapping, tree, around) ?? []),
      ...process.descriptors.flatMap((descriptor) => refused.get(descriptor) ?? []),
    ].map((reason) => (process === tree[0] ? reason : aboutDescendant(reason, process))),
  );
  return [...new Set(reasons)];
}

export function aboutDescendant(reason: string, { name, pid }: Pick<ProcessFacts, 'name' | 'pid'>): string {
  return `${reason} (its child ${name}, pid ${pid})`;
}

function processReasons(process: ProcessFacts, [first]: ProcessTree): string[] {
  const vdso = process.mappings.find(({ name }) => name === '[vdso]');
  const isSameUser = JSON.stringify(process.user) === JSON.stringify(first.user);
  const walk = closingWalkReason(process.name, process.argv);
  return [
    ...(walk === undefined ? [] : [walk]),
    ...(vdso === undefined ? ['it has no vDSO'] : vdso.start < FOUR_GB ? ['it is a 32-bit program'] : []),
    ...(process.group === first.group ? [] : ['it is in another process group']),
    ...(isSameUser ? [] : ['it has other groups than its parent']),
    ...(process.isRealTime ? ['it uses real-time scheduling'] : []),
    ...(process.hasPosixTimers ? ['it has a POSIX timer'] : []),
    ...(process.oomScoreAdj < 0 ? ['it is protected from the OOM killer'] : []),
    ...(process.exitSignal === SIGCHLD ? [] : ['its parent expects another signal than SIGCHLD']),
  ];
}

function mappingReason(mapping: Mapping, tree: ProcessTree, around: Surroundings): string | undefined {
  const { name, file, flags } = mapping;
  if (KERNEL_MAPPING.test(name)) return undefined;
  if (mapping.hasProtectionKey) return 'it uses memory protection keys';
  const ofPath = name.startsWith('/') ? pathReason(name, tree, around) : undefined;
  const reason = ofPath ?? flags.map((flag) => REFUSED_FLAGS[flag]).find(Boolean);
  if (reason !== undefined || file === undefined) return reason;
  if (!name.startsWith('/')) return `shared memory (${name})`;
  const outsider = mapping.permissions.endsWith('s') ? around.outsiders?.get(file)?.pid : undefined;
  return outsider === undefined ? undefined : `shared memory (${name}) with process ${outsider}`;
}

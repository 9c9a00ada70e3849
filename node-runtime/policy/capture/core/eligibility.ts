// Decides whether the state of a process tree can be copied into a job, and words the reasons if not.
import { walReasons } from '../../../jobs/host/core/eligibility.ts';
import { closingWalkReason } from '../../../jobs/job/core/directory-walk.ts';
import type { Mapping } from '../../../common/model/job/mapping.ts';
import type { DescriptorPlan } from './descriptors.ts';
import type { ProcessFacts, ProcessTree } from './process.ts';
import { copiedFileOf, fileReason, pathReason, type Surroundings } from './surroundings.ts';
import { timerReasons } from './timers.ts';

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
      ...ownPaths(process, around).flatMap((path) => pathReason(path, tree, around) ?? []),
      ...walReasons(process.descriptors.map(({ target }) => target)),
      ...process.mappings.flatMap((mapping) => mappingReason(mapping, tree, around) ?? []),
      ...process.descriptors.flatMap((descriptor) => refused.get(descriptor) ?? []),
    ].map((reason) => (process === tree[0] ? reason : aboutDescendant(reason, process))),
  );
  const unused = around.files.filter(({ descriptors, mappings }) => descriptors.length + mappings.length === 0);
  return [...new Set([...reasons, ...unused.flatMap((file) => fileReason(file, around) ?? [])])];
}

/** A program that has been replaced is judged by its mapping. */
function ownPaths({ executable, cwd, mappings }: ProcessFacts, around: Surroundings): string[] {
  const code = mappings.find(({ name }) => name === executable);
  return code !== undefined && copiedFileOf(code, around) !== undefined ? [cwd] : [executable, cwd];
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
    ...timerReasons(process),
    ...(process.oomScoreAdj < 0 ? ['it is protected from the OOM killer'] : []),
    ...(process.exitSignal === SIGCHLD ? [] : ['its parent expects another signal than SIGCHLD']),
  ];
}

function mappingReason(mapping: Mapping, tree: ProcessTree, around: Surroundings): string | undefined {
  const { name, file, flags } = mapping;
  if (KERNEL_MAPPING.test(name)) return undefined;
  if (mapping.hasProtectionKey) return 'it uses memory protection keys';
  if (name.startsWith('anon_inode:')) return `it maps ${name}`;
  const copied = copiedFileOf(mapping, around);
  const ofFlags = flags.map((flag) => REFUSED_FLAGS[flag]).find(Boolean);
  if (copied !== undefined) return fileReason(copied, around) ?? ofFlags;
  const reason = (name.startsWith('/') ? pathReason(name, tree, around) : undefined) ?? ofFlags;
  if (reason !== undefined || file === undefined) return reason;
  if (!name.startsWith('/')) return `shared memory (${name})`;
  const outsider = mapping.permissions.endsWith('s') ? around.outsiders?.get(file)?.pid : undefined;
  return outsider === undefined ? undefined : `shared memory (${name}) with process ${outsider}`;
}

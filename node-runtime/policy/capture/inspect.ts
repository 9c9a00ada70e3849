// Inspects an ordinary process and its descendants without touching them.
import { PlumpError } from '../../common/base/errors.ts';
import type { ProcessStat } from '../../common/base/process-stat.ts';
import type { NeedsContext } from '../../jobs/home/home-needs.ts';
import { pinnedObstacles } from '../../jobs/home/core/start/placement.ts';
import { mapTasks } from '../../jobs/host/tasks/map-tasks.ts';
import { touchedMounts } from '../../jobs/job/core/home-mounts.ts';
import { checkFileAccess, type WantedFile } from '../../system/linux/files/access-check.ts';
import type { UnfollowedMount } from '../../common/model/job/guest-ops.ts';
import type { Mapping } from '../../common/model/job/mapping.ts';
import { type CommandFacts, readCommandNeeds } from './command-needs.ts';
import { descriptorDoubt } from './core/auto-rules.ts';
import { confinementObstacles } from './core/confinement.ts';
import { type CopiedFile, directoryOf } from './core/copied-files.ts';
import { type DescriptorPlan, planDescriptors } from './core/descriptors.ts';
import { aboutDescendant, captureObstacles } from './core/eligibility.ts';
import { controlsTerminal, type TerminalState } from './core/job-request.ts';
import { accessMode, type Descriptor, OPEN, type ProcessId, type ProcessTree, writesThrough } from './core/process.ts';
import type { Surroundings } from './core/surroundings.ts';
import { findKernelTies } from './linux/kernel-ties.ts';
import { lockListingObstacles } from './linux/lock-listing.ts';
import { rivalObstacles } from './linux/lock-rivals.ts';
import { findOutsiders } from './linux/outsiders.ts';
import { readCopiedFiles } from './linux/read-copied-files.ts';
import { readTerminal, readTreeDescriptors } from './linux/read-descriptors.ts';
import { readConfinement, readDescendants, readProcess, withoutChanged } from './linux/read-process.ts';
import { readUnixFacts } from './linux/read-socket.ts';
import { readAgain } from './linux/read-stat.ts';
import { C_CONSTANTS } from '../../common/model/c-constants.ts';
import { displayable, obstacle, type Obstacle } from '../../common/model/obstacles/obstacle.ts';
import { withMappedLocks } from './linux/read-mapped-locks.ts';
import { TaskBlocked } from '../../system/linux/process/task-reader.ts';

/** A process whose owner has been checked. */
export interface OwnedProcess extends ProcessId {
  readonly uid: number;
}

/** A tree that can be captured. */
export interface Capturable {
  readonly tree: ProcessTree;
  readonly plan: DescriptorPlan;
  readonly terminal: TerminalState | undefined;
  /** Why it is not captured automatically, although nothing shows that its result would change. */
  readonly doubt?: Obstacle;
  /** A quick inspection does not read them. */
  readonly commands?: CommandFacts;
}

/** The reasons why a process cannot be captured, or else what its capture needs. */
export type Inspection = { readonly reasons: readonly Obstacle[] } | Capturable;

export interface InspectOptions extends Pick<NeedsContext, 'followed' | 'unfollowed'> {
  /** Skips the checks that read other processes or start a program, and may therefore miss a reason. */
  readonly isQuick?: boolean;
  /** The pid of the program that has frozen the tree. */
  readonly copier?: number;
  /** The pid of the server of home's files for the job that gets the copy. */
  readonly server?: number | undefined;
}

const CAN_CAPTURE = process.arch === 'x64';
const MAX_REASONS = 32;

/** @throws PlumpError PLUMP_REFUSED if the process has exited */
export async function inspect(process: OwnedProcess, options: InspectOptions): Promise<Inspection> {
  if (!CAN_CAPTURE) return { reasons: [obstacle('32-bit-home')] };
  let stats = readDescendants(stillThere(process), C_CONSTANTS.MAX_CAPTURED_PROCESSES);
  let result = await inspectTree(stats, process.uid, options);
  // What is read of a child that exits or execs meanwhile looks like an obstacle. The frozen tree has the last word.
  while ('reasons' in result && options.copier === undefined && stats.length <= C_CONSTANTS.MAX_CAPTURED_PROCESSES) {
    const remaining = await withoutChanged(stats);
    if (remaining.length === stats.length) break;
    stats = remaining;
    result = await inspectTree(stats, process.uid, options);
  }
  // Everything above was read by pid.
  stillThere(process);
  return 'reasons' in result ? { reasons: displayable(result.reasons, MAX_REASONS) } : result;
}

async function inspectTree(stats: readonly ProcessStat[], uid: number, options: InspectOptions): Promise<Inspection> {
  try {
    const confined = treeConfinement(stats, uid, options.copier);
    return confined.length > 0 ? { reasons: confined } : await inspectState(stats, options);
  } catch (error) {
    if (error instanceof TaskBlocked) return { reasons: error.obstacles };
    throw error;
  }
}

/** @throws PlumpError PLUMP_REFUSED if the process has exited, even if another one has its pid now */
export function stillThere(process: ProcessId): ProcessStat {
  const stat = readAgain(process);
  if (stat === undefined) throw new PlumpError('PLUMP_REFUSED', `process ${process.pid} has exited`);
  return stat;
}

function treeConfinement(stats: readonly ProcessStat[], uid: number, copier: number | undefined): Obstacle[] {
  if (stats.length > C_CONSTANTS.MAX_CAPTURED_PROCESSES)
    return [obstacle('descendants', { number: C_CONSTANTS.MAX_CAPTURED_PROCESSES - 1 })];
  const reasonsOf = ({ pid, state }: ProcessStat) =>
    state === 'Z' ? [obstacle('zombie')] : confinementObstacles(readConfinement(pid), uid, copier);
  const [first, ...descendants] = stats as [ProcessStat, ...ProcessStat[]];
  const own = reasonsOf(first);
  if (own.length > 0) return own;
  return descendants.flatMap((child) => reasonsOf(child).map((reason) => aboutDescendant(reason, child)));
}

async function inspectState(stats: readonly ProcessStat[], options: InspectOptions): Promise<Inspection> {
  const { unfollowed: unexported, isQuick = false } = options;
  const [states, descriptors] = await Promise.all([
    mapTasks(stats, readProcess),
    readTreeDescriptors(stats, unexported),
  ]);
  const processes = states.map((state, index) => ({ ...state, descriptors: descriptors[index] ?? [] }));
  const { files, directories, vanished } = await readCopiedFiles(processes as unknown as ProcessTree, unexported);
  // A frozen process loses nothing, so whatever cannot be examined then is an obstacle.
  const remains = (one: Descriptor | Mapping) => options.copier !== undefined || !vanished.has(one);
  const tree = processes.map((process) => ({
    ...process,
    descriptors: process.descriptors.filter(remains),
    mappings: process.mappings.filter(remains),
  })) as unknown as ProcessTree;
  // The remaining checks read every process or start a program, and most processes have a reason by now.
  const early = judge(tree, {
    unexported,
    files,
    directories,
    outsiders: undefined,
    peers: undefined,
    calls: new Set(),
    denied: new Set(),
  });
  if ('reasons' in early || isQuick) return early;
  const [outsiders, denied, unix, needs, ties, locked] = await Promise.all([
    findOutsiders(tree, files, options.copier !== undefined),
    findDenied(tree, files, unexported),
    readUnixFacts(tree),
    readCommandNeeds(tree, options),
    findKernelTies(tree),
    withMappedLocks(tree),
  ]);
  const around = { unexported, files, directories, outsiders, denied, ...unix };
  const found = judge(locked.tree, around);
  const reasons = [...('reasons' in found ? found.reasons : []), ...needs.reasons, ...ties, ...locked.reasons];
  if ('reasons' in found || reasons.length > 0) return { reasons };
  const listings = found.plan.locks.length > 0 ? await lockListingObstacles(tree) : [];
  if (listings.length > 0) return { reasons: listings };
  const { copier, server } = options;
  const ignored = [...tree.map(({ pid }) => pid), server ?? []].flat();
  const rivals = await rivalObstacles({ locks: found.plan.locks, uid: tree[0].user.uid, ignored, copier });
  if (rivals.length > 0) return { reasons: rivals };
  const [doubt] = displayable([descriptorDoubt(found.plan, around) ?? []].flat());
  return { ...found, commands: needs.commands, ...(doubt && { doubt }) };
}

function judge(tree: ProcessTree, around: Surroundings): Inspection {
  const plan = planDescriptors(tree, around);
  const onTerminal = plan.forwarded.find(({ as }) => as === 'tty')?.descriptor;
  const terminal = onTerminal && readTerminal(onTerminal);
  const reasons = [
    ...pinnedObstacles({ user: tree[0].user, network: { address: '' } }, false, []),
    ...(onTerminal && !terminal ? [obstacle('hung-up')] : []),
    ...(terminal && controlsTerminal(tree[0], terminal) ? [obstacle('raw-terminal')] : []),
    ...captureObstacles(tree, around, plan),
  ];
  return reasons.length > 0 ? { reasons } : { tree, plan, terminal };
}

/** The paths that a copy of the tree must open again. */
export function usedFiles(tree: ProcessTree): WantedFile[] {
  return tree.flatMap(({ cwd, mappings, descriptors }) => [
    { path: cwd, modes: '' },
    ...mappings.map((mapping) => ({ path: mapping.name, modes: writesThrough(mapping) ? 'rw' : 'r' })),
    ...descriptors
      .filter(({ kind }) => kind === 'file' || kind === 'directory')
      .map((one) => ({
        path: one.target,
        modes: (one.flags & OPEN.path) === 0 ? (['r', 'w'][accessMode(one)] ?? 'rw') : '',
      })),
  ]);
}

/** The paths that the tree has open or mapped but its user could not open again, and unwritable directories of copies. */
async function findDenied(
  tree: ProcessTree,
  copied: readonly CopiedFile[],
  unexported: readonly UnfollowedMount[],
): Promise<ReadonlySet<string>> {
  const wanted = usedFiles(tree);
  wanted.push(
    ...copied.flatMap((file) => directoryOf(file) ?? []).map((directory) => ({ path: directory, modes: 'w' })),
  );
  const distinct = [...new Map(wanted.map((file) => [`${file.modes}:${file.path}`, file])).values()];
  const files = distinct.filter(({ path }) => path.startsWith('/') && touchedMounts(unexported, [path]).length === 0);
  const { answers } = await checkFileAccess({ user: tree[0].user, root: '/' }, files);
  return new Set(files.flatMap(({ path }, index) => (answers[index]?.error === undefined ? [] : path)));
}

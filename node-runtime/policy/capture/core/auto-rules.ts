// Decides which ordinary processes the balancer may capture, and where one would run faster.
import { obstacle, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import { DESKTOP_LIBRARY, EDITOR, INTERACTIVE_SHELL, INTERPRETER } from '../../../common/guesses/programs.ts';
import { LOCAL_CALLS } from '../../../common/guesses/program-text.ts';
import { BALANCE } from '../../balance/core/settings.ts';
import { betterOff, type CpuDemand, lastSlowness } from '../../balance/core/load/slowness.ts';
import { type DescriptorPlan, outsiderOf } from './descriptors.ts';
import { OPEN } from './process.ts';
import type { Surroundings } from './surroundings.ts';

/** What identifies a kind of program. */
export interface ProgramTraits {
  /** The base name of its executable. */
  readonly executable: string;
  readonly environment: readonly string[];
  /** The base names of the files that it has mapped. */
  readonly libraries: readonly string[];
  readonly isService: boolean;
  /** It may run on only some of the machine's CPUs. */
  readonly isPinned: boolean;
  /** The functions that its executable takes from libraries. */
  readonly imports: readonly string[];
}

/** The environment's form of `plumpos run --nomig`. */
const NOMIG_VARIABLE = 'PLUMPOS_NOMIG';

/** Returns the reason why this program is never captured automatically, or undefined. */
export function autoExclusion(traits: ProgramTraits): string | undefined {
  const { executable, environment, libraries, isService, isPinned, imports } = traits;
  if (environment.some((entry) => entry === `${NOMIG_VARIABLE}=1` || entry === `${NOMIG_VARIABLE}=true`))
    return `${NOMIG_VARIABLE} is set`;
  if (INTERACTIVE_SHELL.test(executable)) return 'it is a shell';
  if (EDITOR.test(executable)) return 'it is an editor';
  if (libraries.some((name) => DESKTOP_LIBRARY.test(name))) return 'it is a desktop program';
  if (isService) return 'it is a service';
  if (isPinned) return 'it is bound to some of the CPUs';
  const call = INTERPRETER.test(executable) ? undefined : imports.find((name) => LOCAL_CALLS.has(name));
  return call === undefined ? undefined : `its program can call ${call}, which reaches only processes of one member`;
}

/** Returns the reason why the balancer leaves a process with these descriptors alone, or undefined. */
export function descriptorDoubt({ forwarded }: DescriptorPlan, around: Surroundings): Obstacle | undefined {
  for (const { descriptor, as } of forwarded) {
    const outsider = outsiderOf(descriptor, around);
    const isSeekable = as === 'pipe' && descriptor.kind === 'file' && (descriptor.flags & OPEN.append) === 0;
    if (isSeekable && outsider?.relation === 'ancestor')
      return obstacle('shared-output', { path: descriptor.target, pid: outsider.pid });
  }
  return undefined;
}

/** A member that accepts guests. */
export interface Target extends CpuDemand {
  readonly overlay: string;
}

/** The members on which a process of this weight (100 is one CPU) would run clearly faster, best first. */
export function fasterTargets(here: CpuDemand, targets: readonly Target[], weight: number): Target[] {
  const slownessWith = (target: Target) => lastSlowness(target, weight);
  return targets
    .filter((target) => betterOff(here, target, weight, BALANCE))
    .toSorted((a, b) => slownessWith(a) - slownessWith(b));
}

const MIN_BUSY_MS = 3000;
/** A process tends to run as long again as it has run, so a larger one must have run longer to repay its migration. */
const BYTES_PER_BUSY_MS = (32 * 2 ** 20) / 1000;

/** Whether a process has been CPU-bound for long enough that its migration is likely to pay off. */
export function hasRunLongEnough(busyMs: number, cpuMs: number, residentBytes: number): boolean {
  return busyMs >= MIN_BUSY_MS && Math.max(busyMs, cpuMs) >= residentBytes / BYTES_PER_BUSY_MS;
}

// The rules that decide which programs can start on a 32-bit or an old member. docs/reference/cpus.md explains them.
import { obstacle, type Obstacle } from '../obstacles/obstacle.ts';
import { type IsaNeed, isaObstacle } from './isa-level.ts';

/** The kind of programs that a member's kernel runs. An amd64 member runs i386 programs too. */
export const ABIS = ['amd64', 'i386'] as const;
export type Abi = (typeof ABIS)[number];

/** The values of `run --needs`. A CPU of one level has the instructions of all earlier ones. */
export const CPU_LEVELS = ['i586', 'i686', 'sse2'] as const;
export type CpuLevel = (typeof CPU_LEVELS)[number];

/** What is known about the instructions of a program. */
export interface ProgramNeeds {
  /** A program of unknown kind counts as amd64. */
  readonly abi?: Abi;
  /** The oldest CPU that can run it, as the user states it. An ELF header does not record that. */
  readonly needs?: CpuLevel;
  readonly isa?: IsaNeed;
  /** The job's placement. A list means that the user named the members. */
  readonly where: string | readonly string[];
}

interface Member {
  readonly name: string;
  readonly self: boolean;
  readonly abi?: Abi;
  readonly cpuFlags: readonly string[];
}

/** Why no job migrates to or from a 32-bit member. It follows the member's name. */
export const NO_CRIU_ON_32_BIT = 'is a 32-bit PC, on which CRIU does not run';

export function is32Bit({ abi }: Pick<Member, 'abi'>): boolean {
  return abi === 'i386';
}

/** The newest level whose instructions the member has. The K6 and the early VIA C3 lack CMOV, so they are i586. */
export function cpuLevelOf({ cpuFlags }: Pick<Member, 'cpuFlags'>): CpuLevel {
  if (!cpuFlags.includes('cmov')) return 'i586';
  return cpuFlags.includes('sse2') ? 'sse2' : 'i686';
}

export function hasCpuLevel(member: Pick<Member, 'cpuFlags'>, level: CpuLevel): boolean {
  return CPU_LEVELS.indexOf(cpuLevelOf(member)) >= CPU_LEVELS.indexOf(level);
}

/**
 * Returns why the program cannot start on the member, or undefined if it can. A 32-bit program goes to a 32-bit member
 * only at the user's request, because it may need a newer CPU or start 64-bit programs. Home always takes its own jobs.
 */
export function architectureObstacle({ abi, needs, isa, where }: ProgramNeeds, member: Member): Obstacle | undefined {
  if (!is32Bit(member) || member.self) return isaObstacle(isa, member);
  if (abi !== 'i386') return obstacle('not-32-bit', { node: member.name });
  if (needs === undefined)
    return typeof where === 'object' ? undefined : obstacle('not-requested', { node: member.name });
  return hasCpuLevel(member, needs)
    ? undefined
    : obstacle('cpu-level', { level: needs, node: member.name, other: cpuLevelOf(member) });
}

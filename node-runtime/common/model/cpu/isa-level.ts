// The levels of the x86-64 psABI. glibc refuses a file that is marked with a level that the CPU lacks.
import { obstacle, type Obstacle } from '../obstacles/obstacle.ts';

export const ISA_LEVELS = ['x86-64-v2', 'x86-64-v3', 'x86-64-v4'] as const;
export type IsaLevel = (typeof ISA_LEVELS)[number];

/** The highest mark among a program, its interpreters and their glibc, and a file that has it. */
export interface IsaNeed {
  readonly level: IsaLevel;
  readonly file: string;
}

interface Member {
  readonly name: string;
  readonly self: boolean;
  readonly cpuFlags: readonly string[];
}

const V2 = ['cx16', 'lahf_lm', 'popcnt', 'pni', 'ssse3', 'sse4_1', 'sse4_2'];
const V3 = [...V2, 'avx', 'avx2', 'bmi1', 'bmi2', 'f16c', 'fma', 'abm', 'movbe'];
const V4 = [...V3, 'avx512f', 'avx512bw', 'avx512cd', 'avx512dq', 'avx512vl'];
const FEATURES = { 'x86-64-v2': V2, 'x86-64-v3': V3, 'x86-64-v4': V4 } as const;

export function hasIsaLevel({ cpuFlags }: Pick<Member, 'cpuFlags'>, level: IsaLevel): boolean {
  return FEATURES[level].every((flag) => cpuFlags.includes(flag));
}

/** Returns why the member is too old for the program, if it is. Home always takes its own jobs. */
export function isaObstacle(need: IsaNeed | undefined, member: Member): Obstacle | undefined {
  if (need === undefined || member.self || hasIsaLevel(member, need.level)) return undefined;
  const features = FEATURES[need.level].filter((flag) => !member.cpuFlags.includes(flag)).join(' ');
  return obstacle('isa-level', { path: need.file, level: need.level, node: member.name, features });
}

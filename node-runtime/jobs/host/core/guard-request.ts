// Describes this host and the target of a migration to `guard` (native/guard/request.h).
import { CPU_FEATURES } from '../../../common/model/cpu/cpu-flags.ts';
import { CODE_TRAITS, flagOfGlibcFeature, GLIBC_FEATURES, MATH_FEATURES } from '../../../common/model/cpu/cpu-rules.ts';
import { ISA_LEVELS } from '../../../common/model/cpu/isa-level.ts';
import type { Adaptation } from '../../../common/model/job/guest.ts';
import type { JobSpec } from '../../../common/model/job/job-spec.ts';

type GuardRecord = readonly [key: string, value: string];

/** The CPUID leaves in the order of glibc's <bits/platform/x86.h>. */
const GLIBC_LEAVES = ['1.0', '7.0', '80000001.0', 'd.1', '80000007.0', '80000008.0', '7.1'];
const REGISTERS = ['eax', 'ebx', 'ecx', 'edx'];

/** The traits that stand for no instruction, or for one that does not fault. */
const NO_FAULT = new Set([
  'unknown',
  'tracer',
  'generated',
  'libm',
  'libmvec',
  'cpuid',
  'lzcnt',
  'tzcnt',
  ...ISA_LEVELS,
]);

/** An earlier release traced every process, and did not list the instructions that fault. It also had no `mathFlags`. */
export function guardingIn({ guard, mathFlags }: Pick<JobSpec, 'guard' | 'mathFlags'>): JobSpec['guard'] {
  if (guard === undefined || mathFlags !== undefined) return guard;
  return { ...guard, watched: [...guard.watched, ...CODE_TRAITS.filter((trait) => !NO_FAULT.has(trait))] };
}

export function guardRecords(guard: JobSpec['guard']): GuardRecord[] {
  const math = guard?.mathFlags;
  const lacking = MATH_FEATURES.filter((flag) => math?.includes(flag) === false);
  return [
    ['strict', guard?.isStrict === true ? '1' : '0'],
    ...(guard?.watched ?? []).map((trait) => ['watch', trait] as const),
    ...featureRecords('math-has', math ?? []),
    ...featureRecords('math-lacks', lacking),
  ];
}

/** libc is left alone unless it may use one of the missing features. */
export function adaptRecords({ xsave, hasXsavec, forbidden, missing }: Adaptation): GuardRecord[] {
  const lowers = GLIBC_FEATURES.some((name) => name !== 'XSAVEC' && missing.includes(flagOfGlibcFeature(name)));
  return [
    ['mask', String(xsave.mask)],
    ['bytes', String(xsave.bytes)],
    ['xsavec', hasXsavec ? '1' : '0'],
    ...forbidden.map((trait) => ['forbid', trait] as const),
    ...featureRecords('missing', lowers ? missing : []),
  ];
}

function featureRecords(key: string, flags: readonly string[]): GuardRecord[] {
  return CPU_FEATURES.filter(({ name }) => flags.includes(name)).map(({ register, bit }) => {
    const [leaf, word] = [GLIBC_LEAVES.indexOf(register.slice(0, -4)), REGISTERS.indexOf(register.slice(-3))];
    return [key, `${leaf} ${word} ${bit}`];
  });
}

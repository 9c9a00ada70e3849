// The rules for a job that is adapted to an unlike CPU: which code keeps it from which target. See docs/cpus.md.
import { type CpuFacts, isSameLayout, missingFeatures } from './cpu-compatibility.ts';

/** A member's CPU, or what a job has seen of CPUs. */
export type Cpu = Pick<CpuFacts, 'cpuFlags' | 'xsave'>;

/** What a scan can find in a job's code, with the words for it. host/native/guard/traits.c has the same names. */
const TRAITS = {
  unknown: 'cannot be examined',
  tracer: 'uses ptrace',
  generated: 'generates code',
  xsave: 'contains XSAVE',
  cpuid: 'contains CPUID',
  lzcnt: 'contains LZCNT',
  tzcnt: 'contains TZCNT',
  vex: 'contains AVX',
  avx512: 'contains AVX-512',
  sse4a: 'contains SSE4a',
  '3dnow': 'contains 3DNow!',
  xop: 'contains XOP or TBM',
  fma4: 'contains FMA4',
  clzero: 'contains CLZERO',
  sha: 'contains SHA instructions',
  adx: 'contains ADX',
  rdseed: 'contains RDSEED',
  rdpid: 'contains RDPID',
  clwb: 'contains CLWB or CLFLUSHOPT',
  gfni: 'contains GFNI',
  vaes: 'contains VAES or VPCLMULQDQ',
  pku: 'contains RDPKRU or WRPKRU',
  rtm: 'contains RTM',
} as const;

export type CodeTrait = keyof typeof TRAITS;
export const CODE_TRAITS = Object.keys(TRAITS) as [CodeTrait, ...CodeTrait[]];

/** A trait, and one file that has it. The file is empty for anonymous memory. */
export interface Finding {
  readonly trait: CodeTrait;
  readonly file: string;
}

/** The trait that shows a use of a feature. `mmxext` is a part of SSE, and `misalignsse` is off unless a program asks. */
const TRAIT_OF: Readonly<Record<string, CodeTrait | 'none'>> = {
  mmxext: 'none',
  misalignsse: 'none',
  xsave: 'xsave',
  xsaveopt: 'xsave',
  xsavec: 'xsave',
  xgetbv1: 'xsave',
  sse4a: 'sse4a',
  '3dnow': '3dnow',
  '3dnowext': '3dnow',
  xop: 'xop',
  tbm: 'xop',
  fma4: 'fma4',
  clzero: 'clzero',
  sha_ni: 'sha',
  adx: 'adx',
  rdseed: 'rdseed',
  rdpid: 'rdpid',
  clwb: 'clwb',
  clflushopt: 'clwb',
  gfni: 'gfni',
  vaes: 'vaes',
  vpclmulqdq: 'vaes',
  pku: 'pku',
  ospke: 'pku',
  rtm: 'rtm',
  avx10: 'avx512',
};

/** A CPU without these features executes their instructions as others, without a fault. */
const SILENT: Readonly<Record<string, CodeTrait>> = { abm: 'lzcnt', bmi1: 'tzcnt' };
/** Code that asks the CPU may generate or load anything later. */
const UNPREDICTABLE: readonly CodeTrait[] = ['cpuid', 'generated', 'unknown'];

/** The features by which glibc selects its functions, as glibc.cpu.hwcaps spells them (sysdeps/x86/cpu-tunables.c). */
export const GLIBC_FEATURES: readonly string[] = `SSSE3 SSE4_1 SSE4_2 POPCNT XSAVEC AVX AVX2 FMA FMA4 BMI1 BMI2 LZCNT
  MOVBE RTM AVX512F AVX512CD AVX512BW AVX512DQ AVX512VL AVX512ER AVX512PF`.split(/\s+/);

export function flagOfGlibcFeature(name: string): string {
  return name === 'LZCNT' ? 'abm' : name.toLowerCase();
}

/** Whether any job that has seen this much can run on the target as it is. */
export function fitsUnchanged(job: Cpu, target: Cpu): boolean {
  return isSameLayout(job.xsave, target.xsave) && missingFeatures(job.cpuFlags, target.cpuFlags).length === 0;
}

/** Whether the registers can be carried over at all, which needs a known layout on both sides. */
export function canAdapt(job: Cpu, target: Cpu): boolean {
  return job.xsave.bytes > 0 && target.xsave.bytes > 0;
}

/** A short name that members with the same layout and features share. */
export function cpuKind({ cpuFlags, xsave }: Cpu): string {
  const features = Buffer.from(missingFeatures(cpuFlags, []).toSorted().join(' '));
  const hash = features.reduce((sum, byte) => Math.imul(sum ^ byte, 0x1000193), 0x811c9dc5) >>> 0;
  return [xsave.bytes, xsave.mask, hash].map((part) => part.toString(16)).join('-');
}

/** How a member guards a job. */
export interface Guarding {
  /** The job has seen features of its home that this member lacks. */
  readonly isStrict: boolean;
  /** New code with one of these traits does not run there. */
  readonly watched: readonly CodeTrait[];
}

/** Returns undefined for a member that has every feature of the job's home. */
export function guardingOn(target: Cpu, seen: readonly string[], home: Cpu): Guarding | undefined {
  const lacking = missingFeatures(home.cpuFlags, target.cpuFlags);
  if (lacking.length === 0) return undefined;
  const silent = lacking.filter((flag) => flag in SILENT);
  const unpredictable = silent.some((flag) => seen.includes(flag)) ? UNPREDICTABLE : [];
  const watched = [...silent.flatMap((flag) => SILENT[flag] ?? []), ...unpredictable];
  return { isStrict: lacking.some((flag) => seen.includes(flag)), watched };
}

/**
 * The traits that keep a job from the target, each with a phrase about the target's CPU. A job may lose any other
 * feature, because it can return to a home that has it. That return must be allowed too.
 */
export function forbiddenCode(job: Cpu, target: Cpu, home: Cpu): Map<CodeTrait, string> {
  const forbidden = new Map<CodeTrait, string>();
  const forbid = (traits: readonly CodeTrait[], reason: string) => {
    for (const trait of traits) if (!forbidden.has(trait)) forbidden.set(trait, reason);
  };
  if (fitsUnchanged(job, target)) return forbidden;
  const missing = missingFeatures(job.cpuFlags, target.cpuFlags);
  if (!isSameLayout(job.xsave, target.xsave)) forbid(['xsave', 'unknown'], 'has another XSAVE layout');
  for (const flag of missing) {
    const silent = SILENT[flag];
    if (silent !== undefined) forbid([silent, ...UNPREDICTABLE], `lacks ${flag}, without which results can be wrong`);
    if (!home.cpuFlags.includes(flag)) forbid(traitsUsing(flag), `lacks ${flag}, as that of its home does`);
  }
  if (guardingOn(target, job.cpuFlags, home)?.isStrict !== true) return forbidden;
  forbid(['tracer', 'unknown'], `lacks ${missing.slice(0, 4).join(' ')}`);
  if (!isSameLayout(target.xsave, home.xsave)) forbid(['xsave'], 'has another XSAVE layout than its home');
  for (const flag of missingFeatures(target.cpuFlags, home.cpuFlags))
    forbid(traitsUsing(flag), `has ${flag}, so the job could not return home`);
  return forbidden;
}

/** Code can use a feature without a trait of its own if it asks the CPU, or was built for a newer one. */
function traitsUsing(flag: string): CodeTrait[] {
  const trait = flag.startsWith('avx512') ? 'avx512' : TRAIT_OF[flag];
  if (trait === 'none') return [];
  return trait === undefined ? ['vex', ...UNPREDICTABLE] : [trait, 'generated', 'unknown'];
}

/** For example `/usr/lib/libzstd.so.1 contains LZCNT`. */
export function findingText({ trait, file }: Finding): string {
  return `${file === '' || trait === 'generated' ? 'its program' : file} ${TRAITS[trait]}`;
}

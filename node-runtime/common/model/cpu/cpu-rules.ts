// The rules for a job that is adapted to an unlike CPU: which code keeps it from which target.
// See docs/internals/cpus.md.
import { type CpuFacts, isSameLayout, missingFeatures } from './cpu-compatibility.ts';
import { hasIsaLevel, ISA_LEVELS } from './isa-level.ts';

/** A member's CPU, or what a job has seen of CPUs. */
export type Cpu = Pick<CpuFacts, 'cpuFlags' | 'xsave'>;

/** `mathFlags` are those of the CPU on which the job has started. By default they follow from `cpuFlags`. */
export type JobCpu = Cpu & { readonly mathFlags?: readonly string[] | undefined };

/** What a scan can find in a job's code, with the words for it. jobs/host/native/guard/traits.c has the same names. */
const TRAITS = {
  unknown: 'cannot be examined',
  tracer: 'uses ptrace',
  generated: 'generates code',
  libm: 'has chosen its functions for another CPU',
  libmvec: 'has chosen its functions for another CPU',
  xsave: 'contains XSAVE',
  cpuid: 'contains CPUID',
  lzcnt: 'contains LZCNT',
  tzcnt: 'contains TZCNT',
  ssse3: 'contains SSSE3',
  sse4: 'contains SSE4',
  popcnt: 'contains POPCNT',
  movbe: 'contains MOVBE',
  aes: 'contains AES or PCLMULQDQ',
  rdrand: 'contains RDRAND',
  vex: 'contains AVX',
  f16c: 'contains F16C',
  avx2: 'contains AVX2',
  fma: 'contains FMA',
  bmi: 'contains BMI',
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
  other: 'contains AMX, AVX-VNNI or other recent instructions',
  'x86-64-v2': 'needs x86-64-v2',
  'x86-64-v3': 'needs x86-64-v3',
  'x86-64-v4': 'needs x86-64-v4',
} as const;

export type CodeTrait = keyof typeof TRAITS;
export const CODE_TRAITS = Object.keys(TRAITS) as [CodeTrait, ...CodeTrait[]];

/** A trait, and one file that has it. The file is empty for anonymous memory. */
export interface Finding {
  readonly trait: CodeTrait;
  readonly file: string;
}

/** The features whose use each trait shows. `other` stands for all that are not listed. */
const FEATURES_OF: Readonly<Partial<Record<CodeTrait | 'none', string>>> = {
  // `mmxext` is a part of SSE, and `misalignsse` is off unless a program asks.
  none: 'mmxext misalignsse',
  xsave: 'xsave xsaveopt xsavec xgetbv1',
  lzcnt: 'abm',
  tzcnt: 'bmi1',
  ssse3: 'ssse3',
  sse4: 'sse4_1 sse4_2',
  popcnt: 'popcnt',
  movbe: 'movbe',
  aes: 'aes pclmulqdq',
  rdrand: 'rdrand',
  vex: 'avx',
  f16c: 'f16c',
  avx2: 'avx2',
  fma: 'fma',
  bmi: 'bmi1 bmi2',
  avx512: 'avx10 apx',
  sse4a: 'sse4a',
  '3dnow': '3dnow 3dnowext',
  xop: 'xop tbm',
  fma4: 'fma4',
  clzero: 'clzero',
  sha: 'sha_ni',
  adx: 'adx',
  rdseed: 'rdseed',
  rdpid: 'rdpid',
  clwb: 'clwb clflushopt',
  gfni: 'gfni',
  vaes: 'vaes vpclmulqdq',
  pku: 'pku ospke',
  rtm: 'rtm',
};

const TRAITS_OF = Map.groupBy(
  Object.entries(FEATURES_OF).flatMap(([trait, flags]) => flags.split(' ').map((flag) => ({ flag, trait }))),
  ({ flag }) => flag,
);

function traitsOfFeature(flag: string): CodeTrait[] {
  const traits = TRAITS_OF.get(flag)?.map(({ trait }) => trait) ?? [flag.startsWith('avx512') ? 'avx512' : 'other'];
  return CODE_TRAITS.filter((trait) => traits.includes(trait));
}

/** A CPU without these features executes LZCNT and TZCNT as other instructions, without a fault. */
const SILENT: ReadonlySet<string> = new Set(['abm', 'bmi1']);
/** Such code may contain any instruction. */
const UNPREDICTABLE: readonly CodeTrait[] = ['generated', 'unknown'];

/** The features by which libm and libmvec choose their variants (glibc's sysdeps/x86_64/fpu/multiarch/ifunc-*.h). */
export const MATH_FEATURES: readonly string[] = ['sse4_1', 'avx', 'avx2', 'fma', 'fma4', 'avx512f', 'avx512dq'];

/** The features that those variants use on a CPU with these flags. */
export function mathFlagsOf(flags: readonly string[]): string[] {
  const prefersFma = flags.includes('fma') && flags.includes('avx2');
  return MATH_FEATURES.filter((flag) => flags.includes(flag) && !(prefersFma && flag === 'fma4'));
}

/** The libraries that choose by one of these features. */
function mathLibrariesOf(flags: readonly string[]): CodeTrait[] {
  if (flags.length === 0) return [];
  return flags.every((flag) => flag.startsWith('avx512')) ? ['libmvec'] : ['libm', 'libmvec'];
}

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
  /** New code with one of these traits is traced. */
  readonly watched: readonly CodeTrait[];
  /** The features by which the math libraries of new programs choose, if `watched` has those libraries. */
  readonly mathFlags?: readonly string[];
}

/**
 * Returns undefined if the member runs all code of the job's home, and libm chooses there as it has done for the job.
 * @param mathFlags undefined if the job's programs take care of that themselves
 */
export function guardingOn(
  target: Cpu,
  seen: readonly string[],
  home: Cpu,
  mathFlags?: readonly string[],
): Guarding | undefined {
  const lacking = missingFeatures(home.cpuFlags, target.cpuFlags);
  const wanted = mathFlags?.filter((flag) => target.cpuFlags.includes(flag) || home.cpuFlags.includes(flag));
  const own = mathFlagsOf(target.cpuFlags);
  const libraries = mathLibrariesOf(wanted ? [...missingFeatures(wanted, own), ...missingFeatures(own, wanted)] : []);
  const levels = ISA_LEVELS.filter((level) => hasIsaLevel(home, level) && !hasIsaLevel(target, level));
  const watched = [...new Set([...lacking.flatMap(traitsOfFeature), ...libraries, ...levels])];
  if (watched.length === 0) return undefined;
  const isStrict = lacking.some((flag) => seen.includes(flag));
  return { isStrict, watched, ...(wanted && libraries.length > 0 && { mathFlags: wanted }) };
}

/**
 * The traits that keep a job from the target, each with a phrase about the target's CPU. Outside glibc, the job may have
 * no code for a feature that it would lose. For libm it can return to a home that has the feature, and that return must
 * be allowed too.
 */
export function forbiddenCode(job: JobCpu, target: Cpu, home: Cpu): Map<CodeTrait, string> {
  const forbidden = new Map<CodeTrait, string>();
  const forbid = (traits: readonly CodeTrait[], reason: string) => {
    for (const trait of traits) if (!forbidden.has(trait)) forbidden.set(trait, reason);
  };
  if (fitsUnchanged(job, target)) return forbidden;
  const missing = missingFeatures(job.cpuFlags, target.cpuFlags);
  if (!isSameLayout(job.xsave, target.xsave)) forbid(['xsave', 'unknown'], 'has another XSAVE layout');
  for (const flag of missing) forbid(traitsUsing(flag), `lacks ${flag}`);
  // Code that has asked the CPU may load anything later, and these instructions would not fault.
  for (const flag of missing)
    if (SILENT.has(flag)) forbid(['cpuid'], `lacks ${flag}, without which results can be wrong`);
  for (const flag of missingFeatures(missing, home.cpuFlags))
    forbid(traitsLoading(flag), `lacks ${flag}, as that of its home does`);
  const math = job.mathFlags ?? mathFlagsOf(job.cpuFlags);
  const notAtHome = mathLibrariesOf(missingFeatures(math, home.cpuFlags));
  for (const flag of missingFeatures(math, target.cpuFlags))
    forbid(
      mathLibrariesOf([flag]).filter((library) => notAtHome.includes(library)),
      `lacks ${flag}, for which the job could not come home`,
    );
  if (guardingOn(target, job.cpuFlags, home)?.isStrict !== true) return forbidden;
  forbid(['tracer', 'unknown'], `lacks ${missing.slice(0, 4).join(' ')}`);
  if (!isSameLayout(target.xsave, home.xsave)) forbid(['xsave'], 'has another XSAVE layout than its home');
  for (const flag of missingFeatures(target.cpuFlags, home.cpuFlags))
    forbid([...traitsUsing(flag), ...traitsLoading(flag)], `has ${flag}, so the job could not return home`);
  return forbidden;
}

function traitsUsing(flag: string): CodeTrait[] {
  const traits = traitsOfFeature(flag);
  return traits.length === 0 ? [] : [...traits, ...UNPREDICTABLE];
}

/** Libraries choose their kernels by the same features as glibc, and some load them only when they are needed. */
function traitsLoading(flag: string): CodeTrait[] {
  return flag !== 'xsavec' && GLIBC_FEATURES.some((name) => flagOfGlibcFeature(name) === flag) ? ['cpuid'] : [];
}

/** For example `/usr/lib/libzstd.so.1 contains LZCNT`. */
export function findingText({ trait, file }: Finding): string {
  return `${file === '' || trait === 'generated' ? 'its program' : file} ${TRAITS[trait]}`;
}

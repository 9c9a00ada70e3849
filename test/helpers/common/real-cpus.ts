// Eleven real CPUs for the tests of the migration rules. The flags are those of the /proc/cpuinfo files in
// github.com/archspec/archspec-json (tests/targets). Those files have no XSAVE layout, so it is derived from the flags.
import { type CpuLevel, cpuLevelArgument } from '#builder/plan/cpu-level.ts';
import { decodeCpuid } from '#runtime/system/linux/cpuid.ts';
import type { CpuFacts } from '#runtime/common/model/cpu/cpu-compatibility.ts';
import { CPU_FEATURES } from '#runtime/common/model/cpu/cpu-flags.ts';

const COMMON = `fpu cx8 cmov mmx fxsr sse sse2 syscall nx rdtscp lm pni cx16 popcnt lahf_lm`;
const FLAGS = {
  ivyBridge: `pclmulqdq ssse3 sse4_1 sse4_2 aes xsave avx f16c rdrand fsgsbase erms xsaveopt`,
  haswell: `pclmulqdq ssse3 fma sse4_1 sse4_2 movbe aes xsave avx f16c rdrand abm fsgsbase bmi1 avx2 bmi2 erms
    xsaveopt`,
  broadwell: `pclmulqdq ssse3 fma sse4_1 sse4_2 movbe aes xsave avx f16c rdrand abm 3dnowprefetch fsgsbase bmi1
    avx2 bmi2 erms rdseed adx xsaveopt`,
  skylakeSp: `pclmulqdq ssse3 fma sse4_1 sse4_2 movbe aes xsave avx f16c rdrand abm 3dnowprefetch fsgsbase bmi1
    hle avx2 bmi2 erms rtm mpx avx512f avx512dq rdseed adx clflushopt clwb avx512cd avx512bw avx512vl
    xsaveopt xsavec xgetbv1`,
  arrowLake: `pclmulqdq ssse3 fma sse4_1 sse4_2 movbe aes xsave avx f16c rdrand abm 3dnowprefetch fsgsbase bmi1
    avx2 bmi2 erms rdseed adx clflushopt clwb sha_ni xsaveopt xsavec xgetbv1 avx_vnni avx_vnni_int8
    avx_vnni_int16 avx_ne_convert avx_ifma cmpccxadd sha512 sm3 sm4 wbnoinvd pku ospke waitpkg gfni vaes
    vpclmulqdq rdpid movdiri movdir64b fsrm serialize`,
  k10: `mmxext 3dnowext 3dnow abm sse4a misalignsse 3dnowprefetch`,
  piledriver: `mmxext pclmulqdq ssse3 fma sse4_1 sse4_2 aes xsave avx f16c abm sse4a misalignsse 3dnowprefetch xop
    fma4 tbm bmi1`,
  zen1: `mmxext pclmulqdq ssse3 fma sse4_1 sse4_2 movbe aes xsave avx f16c rdrand abm sse4a misalignsse
    3dnowprefetch fsgsbase bmi1 avx2 bmi2 rdseed adx clflushopt sha_ni xsaveopt xsavec xgetbv1 clzero`,
  zen3: `mmxext pclmulqdq ssse3 fma sse4_1 sse4_2 movbe aes xsave avx f16c rdrand abm sse4a misalignsse
    3dnowprefetch fsgsbase bmi1 avx2 bmi2 erms rdseed adx clflushopt clwb sha_ni xsaveopt xsavec xgetbv1
    clzero wbnoinvd pku ospke vaes vpclmulqdq rdpid`,
  zen4: `mmxext pclmulqdq ssse3 fma sse4_1 sse4_2 movbe aes xsave avx f16c rdrand abm sse4a misalignsse
    3dnowprefetch fsgsbase bmi1 avx2 bmi2 erms avx512f avx512dq rdseed adx avx512ifma clflushopt clwb
    avx512cd sha_ni avx512bw avx512vl xsaveopt xsavec xgetbv1 avx512_bf16 clzero wbnoinvd avx512vbmi pku
    ospke avx512_vbmi2 gfni vaes vpclmulqdq avx512_vnni avx512_bitalg avx512_vpopcntdq rdpid fsrm`,
  zen5: `mmxext pclmulqdq ssse3 fma sse4_1 sse4_2 movbe aes xsave avx f16c rdrand abm sse4a misalignsse
    3dnowprefetch fsgsbase bmi1 avx2 bmi2 erms avx512f avx512dq rdseed adx avx512ifma clflushopt clwb
    avx512cd sha_ni avx512bw avx512vl xsaveopt xsavec xgetbv1 avx_vnni avx512_bf16 clzero wbnoinvd
    avx512vbmi pku ospke avx512_vbmi2 gfni vaes vpclmulqdq avx512_vnni avx512_bitalg avx512_vpopcntdq
    rdpid movdiri movdir64b fsrm avx512_vp2intersect`,
} as const;

export type CpuName = keyof typeof FLAGS;
export const CPU_NAMES = Object.keys(FLAGS) as CpuName[];

/** The XCR0 bits of each feature, and where its registers end in the XSAVE area on Intel and on AMD. */
const REGISTER_SETS = [
  { flag: 'xsave', mask: 0x3, intel: 576, amd: 576 },
  { flag: 'avx', mask: 0x4, intel: 832, amd: 832 },
  { flag: 'mpx', mask: 0x18, intel: 1088, amd: 0 },
  { flag: 'avx512f', mask: 0xe0, intel: 2688, amd: 2432 },
  { flag: 'pku', mask: 0x200, intel: 2696, amd: 2440 },
] as const;

/** What a node with this CPU announces when it has booted an image of this level. */
export function realCpu(name: CpuName, level?: CpuLevel): CpuFacts {
  const flags = `${COMMON} ${FLAGS[name]}`.split(/\s+/);
  const cleared = level === undefined ? [] : cpuLevelArgument(level).split(/[=,]/);
  const supported = REGISTER_SETS.filter(({ flag }) => flags.includes(flag));
  const enabled = cleared.includes('xsave') ? [] : supported.filter(({ flag }) => !cleared.includes(flag));
  const registers = new Map([
    ['xcr0', enabled.reduce((sum, { mask }) => sum + mask, 0)],
    ['d.0.eax', supported.reduce((sum, { mask }) => sum + mask, 0)],
    ['d.0.ebx', enabled.at(-1)?.[flags.includes('sse4a') ? 'amd' : 'intel'] ?? 0],
  ]);
  // CPUID reports a feature whether or not the kernel has cleared it.
  for (const { name: flag, register, bit } of CPU_FEATURES)
    if (flags.includes(flag)) registers.set(register, (registers.get(register) ?? 0) + 2 ** bit);
  return decodeCpuid([...registers].map(([register, value]) => `${register} ${value.toString(16)}\n`).join(''));
}

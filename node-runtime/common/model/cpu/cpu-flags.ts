// The x86 CPU features that members announce, and where the CPUID instruction reports each of them.
// Source: Intel SDM volume 2A, "CPUID"; AMD APM volume 3, appendix E.

/** XCR0 bits that the kernel must have enabled before a program can use a feature. */
const STATE = { xsave: 0x1, avx: 0x6, mpx: 0x18, avx512: 0xe6, pkru: 0x200, amx: 0x6_0000, apx: 0x8_0000 } as const;

/** Where CPUID reports a feature, and the register state that the feature needs. */
export interface CpuFeature {
  /** As in /proc/cpuinfo, where Linux has a name for it. */
  readonly name: string;
  /** `LEAF.SUBLEAF.REGISTER`, with the leaf in hexadecimal. */
  readonly register: string;
  readonly bit: number;
  /** Mask of XCR0 bits; 0 if the feature needs no support from the kernel. */
  readonly state: number;
}

/** Each feature is written `name:bit` or `name:bit:state`. */
const REGISTERS: Readonly<Record<string, string>> = {
  '1.0.edx': 'fpu:0 cx8:8 cmov:15 mmx:23 fxsr:24 sse:25 sse2:26',
  '1.0.ecx': `pni:0 pclmulqdq:1 ssse3:9 fma:12:avx cx16:13 sse4_1:19 sse4_2:20 movbe:22 popcnt:23 aes:25 xsave:26:xsave
    avx:28:avx f16c:29:avx rdrand:30`,
  '7.0.ebx': `fsgsbase:0 bmi1:3 hle:4 avx2:5:avx bmi2:8 erms:9 rtm:11 mpx:14:mpx avx512f:16:avx512 avx512dq:17:avx512
    rdseed:18 adx:19 avx512ifma:21:avx512 clflushopt:23 clwb:24 avx512pf:26:avx512 avx512er:27:avx512
    avx512cd:28:avx512 sha_ni:29 avx512bw:30:avx512 avx512vl:31:avx512`,
  '7.0.ecx': `avx512vbmi:1:avx512 pku:3:pkru ospke:4:pkru waitpkg:5 avx512_vbmi2:6:avx512 gfni:8 vaes:9:avx
    vpclmulqdq:10:avx avx512_vnni:11:avx512 avx512_bitalg:12:avx512 avx512_vpopcntdq:14:avx512 rdpid:22 cldemote:25
    movdiri:27 movdir64b:28`,
  '7.0.edx': `fsrm:4 avx512_vp2intersect:8:avx512 serialize:14 amx_bf16:22:amx avx512_fp16:23:avx512 amx_tile:24:amx
    amx_int8:25:amx`,
  '7.1.eax': `sha512:0:avx sm3:1:avx sm4:2:avx avx_vnni:4:avx avx512_bf16:5:avx512 cmpccxadd:7 amx_fp16:21:amx
    avx_ifma:23:avx`,
  '7.1.edx': 'avx_vnni_int8:4:avx avx_ne_convert:5:avx avx_vnni_int16:10:avx avx10:19:avx512 apx:21:apx',
  'd.1.eax': 'xsaveopt:0:xsave xsavec:1:xsave xgetbv1:2:xsave',
  '80000001.0.ecx': 'lahf_lm:0 abm:5 sse4a:6 misalignsse:7 3dnowprefetch:8 xop:11:avx lwp:15 fma4:16:avx tbm:21',
  '80000001.0.edx': 'syscall:11 nx:20 mmxext:22 rdtscp:27 lm:29 3dnowext:30 3dnow:31',
  '80000008.0.ebx': 'clzero:0 wbnoinvd:9',
};

export const CPU_FEATURES: readonly CpuFeature[] = Object.entries(REGISTERS).flatMap(([register, features]) =>
  features.split(/\s+/).map((feature) => {
    const [name = '', bit, state] = feature.split(':');
    return { name, register, bit: Number(bit), state: state === undefined ? 0 : STATE[state as keyof typeof STATE] };
  }),
);

/** The names of all features. The index of a name is its bit in gossip, so any change here needs a new PROTOCOL. */
export const CPU_FLAGS: readonly string[] = CPU_FEATURES.map(({ name }) => name);

// `build --cpu-level`: the kernel argument that gives unlike CPUs one XSAVE layout.

export const CPU_LEVELS = ['v2', 'v3'] as const;
export type CpuLevel = (typeof CPU_LEVELS)[number];

/**
 * The features that each level disables. Linux also disables every feature that depends on them, and leaves their
 * registers out of XCR0. x86-64-v2 does not include XSAVE, so v2 makes every node use FXSAVE. v3 keeps AVX.
 * Linux accepts the names of /proc/cpuinfo since 5.19, and reads at most 127 characters of the list
 * (`cpu_parse_early_param` in arch/x86/kernel/cpu/common.c).
 */
const DISABLED: Readonly<Record<CpuLevel, string>> = { v2: 'xsave', v3: 'avx512f,mpx,pku,amx_tile' };

/** The kernel argument for a level. */
export function cpuLevelArgument(level: CpuLevel): string {
  return `clearcpuid=${DISABLED[level]}`;
}

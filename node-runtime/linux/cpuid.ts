// Reads this machine's CPU features and XSAVE layout from the CPUID and XGETBV instructions. /proc/cpuinfo cannot be
// used for this: `clearcpuid=` hides features there that programs still find and use.
import { type CpuFacts, UNKNOWN_CPU } from '../model/cpu-compatibility.ts';
import { CPU_FEATURES } from '../model/cpu-flags.ts';
import { SHIM } from './native-program.ts';
import type { RunCommand } from './run-command.ts';

const FXSAVE_BYTES = 512;

/** Runs `shim cpuid`. If that fails, the CPU is unknown, and `ps --why` says so when a job cannot migrate. */
export async function readCpu(run: RunCommand): Promise<CpuFacts> {
  try {
    return decodeCpuid(await run(SHIM, ['cpuid']));
  } catch {
    return UNKNOWN_CPU;
  }
}

/** Decodes the output of `shim cpuid`: one `NAME HEXADECIMAL` line per register. A leaf that is not listed is zero. */
export function decodeCpuid(output: string): CpuFacts {
  const lines = [...output.matchAll(/^(\S+) ([0-9a-f]{1,8})$/gm)];
  const registers = new Map(lines.map(([, name, value = '']) => [name, Number.parseInt(value, 16)]));
  const mask = registers.get('xcr0');
  if (mask === undefined) return UNKNOWN_CPU;
  const read = (name: string) => registers.get(name) ?? 0;
  const usable = CPU_FEATURES.filter(
    ({ register, bit, state }) => ((read(register) >>> bit) & 1) === 1 && (mask & state) === state,
  );
  return {
    cpuFlags: usable.map(({ name }) => name).sort(),
    xsave: { mask, bytes: mask === 0 ? FXSAVE_BYTES : read('d.0.ebx') },
    xsaveDisabled: (read('d.0.eax') & ~mask) >>> 0,
  };
}

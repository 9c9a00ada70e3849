// Reads this machine's CPU features and XSAVE layout from the CPUID and XGETBV instructions. /proc/cpuinfo cannot be
// used for this: `clearcpuid=` hides features there that programs still find and use.
import { type CpuFacts, UNKNOWN_CPU } from '../../common/model/cpu/cpu-compatibility.ts';
import { CPU_FEATURES } from '../../common/model/cpu/cpu-flags.ts';
import type { CpuModel, CpuVendor } from '../../common/model/cpu/cpu-model.ts';
import { SHIM } from './process/native-program.ts';
import type { RunCommand } from './process/run-command.ts';

const FXSAVE_BYTES = 512;
/** The bit of leaf 7's EDX that marks a CPU with two kinds of cores. */
const HYBRID = 1 << 15;
const VENDOR_IDS: ReadonlyMap<string, CpuVendor> = new Map([
  ['GenuineIntel', 'Intel'],
  ['AuthenticAMD', 'AMD'],
  ['HygonGenuine', 'Hygon'],
  ['CentaurHauls', 'Centaur'],
  ['  Shanghai  ', 'Zhaoxin'],
]);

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
    cpuModel: modelOf(read),
  };
}

function modelOf(read: (register: string) => number): CpuModel {
  const id = Buffer.alloc(12);
  for (const [at, name] of ['ebx', 'edx', 'ecx'].entries()) id.writeUInt32LE(read(`0.0.${name}`), 4 * at);
  const field = (shift: number, mask = 0xf) => (read('1.0.eax') >>> shift) & mask;
  const family = field(8) === 0xf ? 0xf + field(20, 0xff) : field(8);
  return {
    vendor: VENDOR_IDS.get(id.toString('latin1')) ?? 'unknown',
    family,
    model: family >= 6 ? 16 * field(16) + field(4) : field(4),
    stepping: field(0),
    // The answer of a hybrid CPU depends on the core on which the shim has run.
    l2KB: (read('7.0.edx') & HYBRID) === 0 ? read('80000006.0.ecx') >>> 16 : 0,
  };
}

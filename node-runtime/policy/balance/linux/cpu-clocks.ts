// Reads the clock rates of the CPUs. On x86, the kernel derives `scaling_cur_freq` from the APERF and MPERF counters, so
// it shows throttling. A virtual machine has no such file.
import { readText } from '../../../system/linux/files/read-text.ts';
import type { LogicalCpu } from '../../../common/model/cpu/speed.ts';

/** A CPU that is idle for more than this share of the time may have lowered its clock merely to save power. */
const MAX_IDLE = 0.1;
/** The fields of a CPU's line in /proc/stat up to steal time, and the positions of idle and iowait among them. */
const TIME_FIELDS = 8;
const [IDLE, IOWAIT] = [3, 4];

interface Ticks {
  readonly all: number;
  readonly idle: number;
}

export class CpuClocks {
  readonly #cpus: readonly LogicalCpu[];
  readonly #read: (file: string) => string;
  #ticks = new Map<number, Ticks>();

  constructor(cpus: readonly LogicalCpu[], read: (file: string) => string = readText) {
    this.#cpus = cpus.filter(({ maxKHz }) => maxKHz > 0);
    this.#read = read;
  }

  /** Returns the mean clock rate of these CPUs as a percentage of their maximum, or undefined if it is unknown. */
  percentOf(numbers: readonly number[]): number | undefined {
    const rateOf = (cpu: number) => Number(this.#read(`/sys/devices/system/cpu/cpu${cpu}/cpufreq/scaling_cur_freq`));
    const percents = this.#cpus
      .filter(({ cpu }) => numbers.includes(cpu))
      .map(({ cpu, maxKHz }) => (100 * rateOf(cpu)) / maxKHz)
      .filter((percent) => percent > 0);
    return percents.length === 0 ? undefined : percents.reduce((sum, percent) => sum + percent) / percents.length;
  }

  /** Like {@link percentOf}, for the CPUs that have been busy since the last call. */
  busyPercent(): number | undefined {
    const before = this.#ticks;
    this.#ticks = ticksIn(this.#read('/proc/stat'));
    const busy = [...this.#ticks].filter(([cpu, { all, idle }]) => {
      const last = before.get(cpu);
      return last !== undefined && idle - last.idle < MAX_IDLE * (all - last.all);
    });
    return this.percentOf(busy.map(([cpu]) => cpu));
  }
}

function ticksIn(stat: string): Map<number, Ticks> {
  return new Map(
    [...stat.matchAll(/^cpu(\d+) (.*)$/gm)].map(([, cpu, line = '']) => {
      const fields = line.split(' ').slice(0, TIME_FIELDS).map(Number);
      const all = fields.reduce((sum, ticks) => sum + ticks, 0);
      return [Number(cpu), { all, idle: (fields[IDLE] ?? 0) + (fields[IOWAIT] ?? 0) }];
    }),
  );
}

// Measures the speed of this machine, the layout of its cores, and the clock rate at which it reached that speed.
import type { Clock } from '../../common/base/clock.ts';
import type { MeasuredSpeed } from '../../common/model/cpu/speed.ts';
import { coreLayout, kindsOfCores, measuredSpeed } from './core/speed/calibration.ts';
import { calibrate } from './linux/calibrate.ts';
import { CpuClocks } from './linux/cpu-clocks.ts';
import { readCpus } from '../../system/linux/cpu-topology.ts';

/** About one slice of the calibration. */
const CLOCK_INTERVAL_MS = 200;

/** @throws PlumpError as {@link calibrate} does */
export async function measureMachine(clock: Clock): Promise<MeasuredSpeed> {
  const cpus = readCpus();
  const kinds = kindsOfCores(cpus);
  const clocks = new CpuClocks(cpus);
  // The best slice gives the speed, so the highest clock rate belongs to it.
  let highest = 0;
  const sample = () => {
    highest = Math.max(highest, clocks.percentOf(kinds.flatMap((kind) => kind.cpus.slice(0, 1))) ?? 0);
    timer = clock.after(CLOCK_INTERVAL_MS, sample);
  };
  let timer = clock.after(CLOCK_INTERVAL_MS, sample);
  const rates = await calibrate(kinds.map((kind) => kind.cpus)).finally(() => timer[Symbol.dispose]());
  const layout = coreLayout(kinds, rates);
  return {
    ...measuredSpeed(kinds, rates),
    ...(layout && { layout }),
    ...(highest > 0 && { clockPercent: Math.ceil(highest) }),
  };
}

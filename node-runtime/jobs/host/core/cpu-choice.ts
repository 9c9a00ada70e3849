// Chooses the CPUs of a job with `--cores` on its host.
import type { LogicalCpu } from '../../../common/model/cpu/speed.ts';

/**
 * Returns `count` CPUs in ascending order, or all if there are fewer. It prefers a CPU that no job holds, then one whose
 * core is least used, then a fast one.
 * @param taken the CPUs of the other jobs, once for each job that holds it
 * @param current the job's present CPUs, which it keeps among equals
 */
export function chooseCpus(
  cpus: readonly LogicalCpu[],
  count: number,
  taken: readonly number[],
  current: readonly number[] = [],
): number[] {
  const holders = new Map<number, number>();
  const hold = (cpu: number) => holders.set(cpu, (holders.get(cpu) ?? 0) + 1);
  const holdersOf = (cpu: number) => holders.get(cpu) ?? 0;
  const coreUse = ({ siblings }: LogicalCpu) => siblings.reduce((sum, cpu) => sum + holdersOf(cpu), 0);
  // The first CPUs handle most interrupts, so they come last.
  const compare = (a: LogicalCpu, b: LogicalCpu) =>
    holdersOf(a.cpu) - holdersOf(b.cpu) ||
    coreUse(a) - coreUse(b) ||
    b.maxKHz - a.maxKHz ||
    Number(current.includes(b.cpu)) - Number(current.includes(a.cpu)) ||
    b.cpu - a.cpu;
  for (const cpu of taken) hold(cpu);
  const left = new Set(cpus);
  const chosen: number[] = [];
  while (chosen.length < count && left.size > 0) {
    const best = [...left].reduce((a, b) => (compare(b, a) < 0 ? b : a));
    left.delete(best);
    hold(best.cpu);
    chosen.push(best.cpu);
  }
  return chosen.toSorted((a, b) => a - b);
}

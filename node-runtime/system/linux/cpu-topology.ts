// Reads the CPU topology and clock rates from sysfs.
import type { LogicalCpu } from '../../common/model/cpu/speed.ts';
import { readText } from './files/read-text.ts';

/** Returns the CPUs that this process may use. A CPU without sysfs data counts as its own core with unknown clock. */
export function readCpus(directory = '/sys/devices/system/cpu', status = readText('/proc/self/status')): LogicalCpu[] {
  const allowed = cpuList(/^Cpus_allowed_list:\s*(.*)$/m.exec(status)?.[1] ?? '0');
  return allowed.map((cpu) => {
    const siblings = cpuList(readText(`${directory}/cpu${cpu}/topology/thread_siblings_list`));
    const maxKHz = Number(readText(`${directory}/cpu${cpu}/cpufreq/cpuinfo_max_freq`));
    return { cpu, siblings: siblings.length > 0 ? siblings : [cpu], maxKHz: maxKHz > 0 ? maxKHz : 0 };
  });
}

/** Parses a kernel CPU list such as `0-2,8`. */
function cpuList(text: string): number[] {
  return [...text.matchAll(/(\d+)(?:-(\d+))?/g)].flatMap(([, first, last = first]) =>
    Array.from({ length: Number(last) - Number(first) + 1 }, (_, i) => Number(first) + i),
  );
}

import test from 'ava';
import { CpuClocks } from '#runtime/policy/balance/linux/cpu-clocks.ts';

const cpus = (maxKHz: number) => [0, 1].map((cpu) => ({ cpu, siblings: [cpu], maxKHz }));

/** CPU 0 is busy at 2 GHz, and CPU 1 idles at 0.4 GHz. */
function machine(): (file: string) => string {
  let ticks = 0;
  return (file) => {
    if (file !== '/proc/stat') return file.includes('/cpu0/') ? '2000000\n' : '400000\n';
    ticks += 500;
    return `cpu  ${ticks} 0 0 ${ticks} 0 0 0 0 0 0\ncpu0 ${ticks} 0 0 7 0 0 0 0 0 0\ncpu1 3 0 0 ${ticks} 0 0 0 0 0 0\n`;
  };
}

test('only the clock rate of busy CPUs counts', (t) => {
  const clocks = new CpuClocks(cpus(4_000_000), machine());
  t.deepEqual([clocks.busyPercent(), clocks.busyPercent()], [undefined, 50]);
});

test('a virtual machine, which has no cpufreq, reports no clock rate', (t) => {
  t.is(new CpuClocks(cpus(0), machine()).percentOf([0, 1]), undefined);
});

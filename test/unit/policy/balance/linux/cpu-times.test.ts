import test from 'ava';
import { parseCpuTimes, parseTaskTimes } from '#runtime/policy/balance/linux/cpu-times.ts';
import { parseMemoryState } from '#runtime/system/linux/memory-state.ts';

const SCHEDSTAT = `version 15
timestamp 4295151421
cpu0 0 0 0 0 0 0 30000000000 70000000000 9000
domain0 3 0 0 0
cpu1 0 0 0 0 0 0 2000000000 0 80
`;
const STAT = `cpu  100 20 30 40000 500 6 4 0 0 0
cpu0 100 20 30 40000 500 6 4 0 0 0
procs_running 3
`;

test('CPU demand is the run time plus the wait time of all CPUs', (t) => {
  t.deepEqual(parseCpuTimes(SCHEDSTAT, STAT), { ms: 71_600, waits: true, waitedMs: 70_000 });
});

test('without /proc/schedstat only the run time counts', (t) => {
  t.deepEqual(parseCpuTimes('', STAT), { ms: 1600, waits: false, waitedMs: 0 });
  t.deepEqual(parseCpuTimes('', ''), { ms: 0, waits: false, waitedMs: 0 });
  t.deepEqual(parseCpuTimes('version 99\ncpu0 odd\n', STAT), { ms: 1600, waits: false, waitedMs: 0 });
});

test('the schedstat of a task gives its run time and its wait time', (t) => {
  t.deepEqual(parseTaskTimes('85788000 2500000 2\n'), { ranMs: 85.788, waitedMs: 2.5 });
  t.deepEqual(parseTaskTimes(''), { ranMs: 0, waitedMs: 0 });
});

test('the memory state comes from MemAvailable and the pressure stall information', (t) => {
  const meminfo = 'MemTotal:         524288 kB\nMemFree:  1 kB\nMemAvailable:    131072 kB\n';
  const pressure = 'some avg10=12.34 avg60=5.60 avg300=0.00 total=0\nfull avg10=9.00 avg60=0.00 avg300=0.00 total=0\n';
  t.deepEqual(parseMemoryState(meminfo, pressure), {
    somePercent: 12.34,
    minutePercent: 5.6,
    freeMB: 128,
    totalMB: 512,
  });
  t.is(parseMemoryState(meminfo, '').somePercent, 0);
});

test("a container's run time comes from its cgroup, without the time that a hypervisor took", (t) => {
  const cpuStat = 'usage_usec 9000000\nuser_usec 1000000\nsystem_usec 600000\nnice_usec 200000\n';
  t.deepEqual(parseCpuTimes('', cpuStat), { ms: 1600, waits: false, waitedMs: 0 });
});

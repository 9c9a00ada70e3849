import test from 'ava';
import { cpuTimeReader, parseTaskTimes } from '#runtime/policy/balance/linux/cpu-times.ts';
import { parseMemoryState } from '#runtime/system/linux/memory-state.ts';

const SCHEDSTAT = `version 15
timestamp 4295151421
cpu0 0 0 0 0 0 0 30000000000 70000000000 9000
domain0 3 0 0 0
cpu1 0 0 0 0 0 0 2000000000 0 80
`;
const LATER_SCHEDSTAT = SCHEDSTAT.replace('70000000000', '71000000000');

/** /proc/stat of a machine with two CPUs. The times are in hundredths of a second. */
const stat = ({ user = 100, idle = 40_000, iowait = 500, steal = 0 }) => ({
  '/proc/stat': `cpu  ${user} 20 30 ${idle} ${iowait} 6 4 ${steal} 0 0\ncpu0 1 2 3\ncpu1 1 2 3\nprocs_running 3\n`,
});

/** Returns what the machine's CPU time has gained between two states of its files that are a second apart. */
function gainInOneSecond(before: Record<string, string>, after: Record<string, string>) {
  let now = 5000;
  const read = cpuTimeReader({ now: () => now }, (file) => (now === 5000 ? before : after)[file] ?? '');
  const first = read();
  now += 1000;
  const { ms, waits, waitedMs } = read();
  return { ms: ms - first.ms, waits, waitedMs: waitedMs - first.waitedMs };
}

test('CPU demand is the run time plus the wait time of all CPUs', (t) => {
  const gain = gainInOneSecond(
    { ...stat({}), '/proc/schedstat': SCHEDSTAT },
    { ...stat({ user: 260, idle: 40_030, iowait: 510 }), '/proc/schedstat': LATER_SCHEDSTAT },
  );
  t.deepEqual(gain, { ms: 2600, waits: true, waitedMs: 1000 });
});

test('without /proc/schedstat only the run time counts', (t) => {
  const later = stat({ user: 260, idle: 40_040 });
  const expected = { ms: 1600, waits: false, waitedMs: 0 };
  t.deepEqual(gainInOneSecond(stat({}), later), expected);
  t.deepEqual(gainInOneSecond(stat({}), { ...later, '/proc/schedstat': 'version 99\ncpu0 odd\n' }), expected);
  t.deepEqual(gainInOneSecond({}, {}), { ...expected, ms: 0 });
});

test('a virtual machine that loses timer ticks still sees that its CPUs are busy', (t) => {
  const rootCgroup = (userUs: number) => ({ '/sys/fs/cgroup/cpu.stat': `user_usec ${userUs}\nsystem_usec 0\n` });
  const before = { ...stat({}), ...rootCgroup(1_000_000) };
  t.is(gainInOneSecond(before, { ...stat({ user: 212 }), ...rootCgroup(2_120_000) }).ms, 2000);
});

test('the time that a hypervisor reports as stolen is no run time', (t) => {
  t.is(gainInOneSecond(stat({}), stat({ user: 250, steal: 50 })).ms, 1500);
});

test('a jump of the idle time gives a run time that the CPUs could have had', (t) => {
  t.is(gainInOneSecond(stat({}), stat({ idle: 20_000 })).ms, 2000);
  t.is(gainInOneSecond(stat({}), stat({ idle: 60_000 })).ms, 0);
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
  const container = (usageUs: number, userUs: number, systemUs: number) => ({
    ...stat({}),
    '/sys/fs/cgroup/cgroup.events': 'populated 1\nfrozen 0\n',
    '/sys/fs/cgroup/cpu.stat': `usage_usec ${usageUs}\nuser_usec ${userUs}\nsystem_usec ${systemUs}\nnice_usec 0\n`,
  });
  const gain = gainInOneSecond(container(0, 0, 0), container(9_000_000, 1_000_000, 600_000));
  t.deepEqual(gain, { ms: 1600, waits: false, waitedMs: 0 });
});

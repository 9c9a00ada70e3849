// `plumpos bench guard`: compares a job on a host that announces an Ivy Bridge with one on a host like its home.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { compileC } from '../helpers/system/compile-c.ts';
import { CAN_RUN_NATIVE } from '../helpers/lab/lab.ts';
import { realCpu } from '../helpers/common/real-cpus.ts';
import { parseBenchOptions } from './bench-options.ts';
import { printHeader, printPairs, RUNS_OPTION } from './comparison.ts';
import { announceOnly } from './guard/older-cpu.ts';
import { type Head, HeadsLab } from './heads-lab.ts';

/** The user's files are in the home directory, which the hosts reach through homefs. */
const WORKS = [
  { what: '100,000 system calls', command: './guarded-work calls', goal: '≤ 1.1' },
  {
    what: "a script starts 300 of the distribution's programs",
    command: 'sh guarded-programs.sh /bin/true',
    goal: '≤ 1.1',
  },
  { what: "a script starts 300 of the user's programs", command: 'sh guarded-programs.sh ./true', goal: '≤ 1.1' },
  { what: '2,000 threads', command: './guarded-work threads', goal: '≤ 1.1' },
  { what: "reading 2,000 of the user's small files", command: './guarded-work files', goal: 'none' },
] as const;

/** What the hosts must show, or else the figures would mean something else. */
const EXPECTED = { started: 'guarded', moved: 'traced' } as const;
type Arrival = keyof typeof EXPECTED;

const values = await parseBenchOptions({
  name: 'guard',
  summary: 'compare a job under the guard of an older CPU with the same job without a guard',
  options: { runs: { ...RUNS_OPTION, default: 11 } },
});

await using heads = await HeadsLab.open(3, { native: true });
const { lab, home } = heads;
const [older, alike] = heads.hosts as [Head, Head];
if (CAN_RUN_NATIVE) await shareCores();
await announceOnly(heads, older, realCpu('ivyBridge').cpuFlags);
await installWorks();

printHeader();
for (const arrival of ['started', 'moved'] as const)
  for (const { what, command, goal } of WORKS) {
    const row = {
      what: `A job that has ${arrival} there: ${what}`,
      unit: 'ms',
      goal: arrival === 'started' ? goal : 'none',
    };
    printPairs(row, await measure(arrival, command));
  }

/** The lab gives each machine cores of its own, so other work on this PC would slow only one of the hosts. */
async function shareCores(): Promise<void> {
  const cores = await lab.on(older.name, 'sed', '-n', 's/^Cpus_allowed_list:\\s*//p', '/proc/1/status');
  await lab.on(alike.name, 'sh', '-c', `cd /proc; for pid in [0-9]*; do taskset -apc ${cores} $pid; done; :`);
}

async function installWorks(): Promise<void> {
  const program = lab.file('guarded-work');
  await compileC(program, ['guarded-work.c'], { cwd: path.resolve(import.meta.dirname, '../fixtures/bench') });
  await heads.copyFixtures(home, ['in-turns.py', 'guarded-programs.sh']);
  await heads.write(home.name, 'bench/guarded-work', readFileSync(program));
  const files = 'mkdir -p small; for i in $(seq 2000); do echo $i >small/$i; done';
  await heads.as(home.name, `cd bench; chmod +x guarded-work; cp /bin/true .; ${files}`);
}

/** Returns pairs of the time on the older host and the time on the other. */
async function measure(arrival: Arrival, command: string): Promise<[number, number][]> {
  const turns = `cd bench && python3 in-turns.py ${values.runs} ${arrival} ${older.name},${alike.name} ${command}`;
  const [pairs] = await Promise.all([heads.as(home.name, turns), checkAndRelease(arrival)]);
  return JSON.parse(pairs) as [number, number][];
}

async function checkAndRelease(arrival: Arrival): Promise<void> {
  await lab.until(
    () => heads.as(home.name, 'ls bench'),
    (names) => names.split('\n').includes('ready'),
  );
  const found = `${await guardingOf(older)} and ${await guardingOf(alike)}`;
  if (found !== `${EXPECTED[arrival]} and unguarded`) throw new Error(`the jobs that have ${arrival} are ${found}`);
  await heads.as(home.name, 'rm bench/ready');
}

async function guardingOf({ name }: Head): Promise<string> {
  const { stdout } = await lab.exec(name, ['sh', '-c', 'cat /proc/[0-9]*/status']);
  if (/^TracerPid:\t[1-9]/m.test(stdout)) return 'traced';
  return /^Name:\tguard$/m.test(stdout) ? 'guarded' : 'unguarded';
}

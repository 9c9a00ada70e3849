// `plumpos bench slots`: measures how much of a full room's slots sleeping jobs use.
import { mkdtempDisposable } from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';
import { execa } from 'execa';
import { openTools } from '#builder/host/open-tools.ts';
import { upFullRoom, useDisk } from '../helpers/lab/full-room.ts';
import { LabUnderTest } from '../helpers/lab/lab.ts';
import { scriptFile, userShell } from '../helpers/lab/user-shell.ts';
import { compileC } from '../helpers/system/compile-c.ts';
import { parseBenchOptions } from './bench-options.ts';
import { compare, printHeader, RUNS_OPTION, withRange } from './comparison.ts';

const FIXTURES = path.resolve(import.meta.dirname, '../fixtures/bench');
const SWEEPS = [
  { seconds: 0.1, rounds: 8 },
  { seconds: 1, rounds: 20 },
  { seconds: 10, rounds: 3 },
];
/** Both loads write 8 MB. With its default cache of 2 MB, SQLite reads pages back. */
const SQLITE_LOAD = `#!/usr/bin/python3
import os, random, sqlite3, sys
database = sqlite3.connect(f'{os.getpid()}.db'); database.execute(f'PRAGMA cache_size = -{sys.argv[1]}')
database.execute('CREATE TABLE t (k PRIMARY KEY, v) WITHOUT ROWID')
database.executemany('INSERT INTO t VALUES (?, ?)', ((random.random(), 'x' * 130) for _ in range(50000)))
database.commit()`;

const values = await parseBenchOptions({
  name: 'slots',
  summary:
    'compare sweeps on 130 slots with GNU parallel, and with TaskVine if vine_worker is in the PATH (needs root)',
  options: {
    only: { type: 'choice', choices: ['sweeps', 'files'], help: 'run one part' },
    runs: { ...RUNS_OPTION, default: 1 },
  },
});

await using directory = await mkdtempDisposable(path.join(os.tmpdir(), 'plumpos-slots-'));
await using lab = new LabUnderTest();
const slots = await upFullRoom(lab, 8);
const shell = userShell(lab, '.');
/** A job that sleeps would otherwise give its slot to the next one. */
const sh = (script: string) => shell(`export PLUMPOS_CPUJOB=1; ${script}`);
await sh('mkdir work; plumpos batch sleep ::: $(yes 1 | head -n 260)');

if (values.only !== 'files') await measureSweeps();
if (values.only !== 'sweeps') await measureFiles();

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const begun = performance.now();
  await work();
  return (performance.now() - begun) / 1000;
}

async function measureSweeps(): Promise<void> {
  const parallel = (await openTools('parallel', { env: process.env, notice: console.error })).path('usr/bin/parallel');
  const hasVine = !(await execa('vine_worker', ['--version'], { reject: false })).failed;
  const here = execa({ cwd: directory.path });
  console.log(
    `| Share of ${slots} slots in use | PlumpOS | GNU parallel, on one PC | TaskVine, on one PC |\n|---|---|---|---|`,
  );
  for (const { seconds, rounds } of SWEEPS) {
    const inputs = `yes ${seconds} | head -n ${rounds * slots}`;
    const shares = async (measure: () => Promise<number>) => {
      const all: number[] = [];
      while (all.length < values.runs) all.push((seconds * rounds) / (await measure()));
      return withRange(all);
    };
    let summary = '';
    const batch = (args: string) => () =>
      secondsOf(async () => (summary = await sh(`cd work; ${inputs} | plumpos batch --summary ${args} 2>&1`)));
    const gnu = () => secondsOf(() => here('sh', ['-c', `${inputs} | perl ${parallel} -j ${slots} sleep`]));
    // Without a network, TaskVine cannot report to its catalog server.
    const offline = [
      '-n',
      'sh',
      '-c',
      'ip link set lo up; exec python3 "$@"',
      'sh',
      path.join(FIXTURES, 'task-vine.py'),
    ];
    const vine = async () =>
      Number((await here('unshare', [...offline, ...[seconds, rounds * slots, slots].map(String)])).stdout);
    const columns = [await shares(batch('sleep')), await shares(gnu), hasVine ? await shares(vine) : 'not installed'];
    console.log(`| Jobs of ${seconds} s | ${columns.join(' | ')} |`);
    const [suggested] = /-n \d+/.exec(summary) ?? [];
    const group = `${suggested} 's=0; for i in {}; do sleep "$i" || s=1; done; exit $s'`;
    if (suggested !== undefined)
      console.log(`| The same with ${suggested}, as suggested | ${await shares(batch(group))} | | |`);
  }
  const used = [];
  while (used.length < 8) used.push(await slotsAfterShortSweep());
  console.log(`\nSlots in use in eight sweeps, each after a short one: ${used.join(', ')}\n`);
}

/** Counts the jobs that start before the first one ends. */
async function slotsAfterShortSweep(): Promise<number> {
  const short = `yes 0.3 | head -n ${2 * slots} | plumpos batch sleep`;
  const output = await sh(`cd work; ${short}; seq ${slots} | plumpos batch -N 0 'date +%s%3N; sleep 4'`);
  const starts = output.split('\n').map(Number);
  return starts.filter((start) => start < Math.min(...starts) + 4000).length;
}

async function measureFiles(): Promise<void> {
  const roundTrips = async () =>
    ((await lab.answer('head', '/v1/file-traffic', { user: 'alice' })) as { roundTrips: number }).roundTrips;
  const load = async (cacheKB: number) => {
    const before = await roundTrips();
    await sh(`cd work; plumpos run --on n1 ../load ${cacheKB}`);
    return (await roundTrips()) - before;
  };
  await sh(scriptFile('load', SQLITE_LOAD));
  await load(99_000);
  printHeader();
  const what = 'An SQLite load, against one that reads nothing back';
  await compare(values.runs, {
    what,
    unit: 'round trips',
    goal: '≤ 3',
    ours: () => load(2000),
    peer: () => load(99_000),
  });

  const program = path.join(directory.path, 'slow-disk');
  await compileC(program, ['slow-disk.c'], { cwd: FIXTURES });
  await lab.ok('copy', program, 'head:/root/slow-disk');
  await lab.on('head', 'sh', '-c', 'touch /root/disk; /root/slow-disk /root/disk');
  await useDisk(lab, '/root/disk');
  const jobs = 6 * slots;
  const rate = (command: string) => async () =>
    jobs / (await secondsOf(() => sh(`cd $(mktemp -d -p disk/); ${command}`)));
  await compare(values.runs, {
    what: 'A Slurm array on a slow disk, against `batch --detach`',
    unit: 'starts per second',
    goal: '≥ 0.7',
    ours: rate(`sbatch -Q --wait --array 1-${jobs} --wrap 'sleep 0.1'`),
    peer: rate(`plumpos sweeps wait $(yes 0.1 | head -n ${jobs} | plumpos batch --detach sleep)`),
  });
}

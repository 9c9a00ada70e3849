// `plumpos bench run`: compares the cost of starting a remote job with ssh and GNU parallel.
import { readFileSync } from 'node:fs';
import { openTools } from '#builder/host/open-tools.ts';
import { HeadsLab } from './heads-lab.ts';
import { hostText } from './host-text.ts';
import { residentMemory } from './run/resident-memory.ts';
import { parseBenchOptions } from './bench-options.ts';

const OPTIONS = {
  count: { type: 'integer', min: 1, default: 24, help: 'number of starts per method' },
} as const;

/** Durations in seconds, as starts.py prints them. */
interface Latency {
  readonly least: number;
  readonly median: number;
}

const values = await parseBenchOptions({
  name: 'run',
  summary: 'compare the cost of a remote start with ssh and GNU parallel',
  options: OPTIONS,
});
const tools = await openTools('parallel', { env: process.env, notice: (text) => console.error(text) });

await using heads = await HeadsLab.open(2);
const [host] = heads.hosts as [(typeof heads.hosts)[0]];
await heads.copyFixtures(heads.home, ['starts.py']);
await heads.write(heads.home.name, 'bench/parallel', readFileSync(tools.path('usr/bin/parallel')));
await heads.setUpSsh();

console.log('| measured | value | aim |\n|---|---|---|');
row('host', hostText());
for (const [name, bytes] of Object.entries(await residentMemory(heads)))
  row(`resident memory: ${name}`, `${(bytes / 1e6).toFixed(2)} MB`, '≤ 1 MB');
const local = await measureLatency('`true`, here', 'local');
const ssh = await measureLatency('`ssh HOST true` over a held connection', 'ssh');
const run = await measureLatency('`plumpos run --on HOST true`, warm', 'run');
row('run ÷ ssh', (run.median / ssh.median).toFixed(2), '≤ 3');
row('run ÷ here', (run.median / local.median).toFixed(1));
const runRate = await rate('starts in a second, 8 at a time: `plumpos run`', 'runRate');
const parallelRate = await rate('the same: `parallel --sshlogin`', 'parallelRate');
row('run ÷ parallel', (runRate / parallelRate).toFixed(2), '≥ 1.5');
await heads.lab.on(heads.home.name, 'plumpos', 'ctl', 'set', 'linger', '0');
const cold = await measureLatency('`plumpos run --on HOST true`, cold', 'coldRun');
row('cold run ÷ ssh', (cold.median / ssh.median).toFixed(2));
await heads.lab.on(heads.home.name, 'plumpos', 'ctl', 'set', 'linger', '30');

async function measureLatency(what: string, part: string): Promise<Latency> {
  const latency = (await measured(part)) as Latency;
  row(what, `${(latency.median * 1000).toFixed(0)} ms (least ${(latency.least * 1000).toFixed(0)})`);
  return latency;
}

async function rate(what: string, part: string): Promise<number> {
  const value = (await measured(part)) as number;
  row(what, value.toFixed(2));
  return value;
}

/** Runs one part of test/fixtures/bench/starts.py and returns its JSON output. */
async function measured(part: string): Promise<unknown> {
  const script = `cd bench && python3 starts.py ${host.address} ${host.name} ${values.count} ${part}`;
  return JSON.parse(await heads.as(heads.home.name, script)) as unknown;
}

function row(what: string, value: string, goal = ''): void {
  console.log(`| ${what} | ${value} | ${goal} |`);
}

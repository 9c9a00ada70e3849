// The web server's smaller parts: the token file, the start form, the efficiency, snapshots and the demo.
import { chmodSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { timeOf } from '#runtime/tools/commands/cluster/history.ts';
import { runVerb } from '#runtime/tools/commands/jobs/run.ts';
import type { ClusterEvent } from '#runtime/common/model/event.ts';
import { tlsFrom, tokenFrom } from '#runtime/tools/web/credentials.ts';
import { DemoCluster } from '#runtime/tools/web/demo/demo-cluster.ts';
import { startDemo } from '#runtime/tools/web/demo/start-demo.ts';
import { efficiencyOf } from '#runtime/tools/web/efficiency.ts';
import { historySummary } from '#runtime/tools/web/history-summary.ts';
import { Snapshots } from '#runtime/tools/web/snapshots.ts';
import { offeredOptions, startRequestOf } from '#runtime/tools/web/start-request.ts';

test('a token file is created privately and reused, and a readable or invalid one is refused', (t) => {
  const directory = mkdtempSync(path.join(os.tmpdir(), 'plumpos-token-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const file = path.join(directory, 'token');
  t.not(tokenFrom(undefined), tokenFrom(undefined));
  t.is(tokenFrom(file), tokenFrom(file));
  t.deepEqual([readdirSync(directory), statSync(file).mode & 0o777], [['token'], 0o600]);
  writeFileSync(file, `\uFEFF${'a'.repeat(22)}\r\n`);
  t.is(tokenFrom(file), 'a'.repeat(22));
  writeFileSync(file, 'short');
  t.throws(() => tokenFrom(file), { message: /holds no token/ });
  t.throws(() => tlsFrom(file, file), { message: /cannot use the certificate/ });
  t.throws(() => tlsFrom(file, undefined), { message: /must be given together/ });
  chmodSync(file, 0o644);
  t.throws(() => tokenFrom(file), { message: /other users can access/ });
});

test('a plain command runs without a shell, and a value cannot become another option', (t) => {
  const requestOf = (command: string, ...options: object[]) =>
    startRequestOf({ command, directory: '/', options }, offeredOptions(runVerb.options));
  t.deepEqual(requestOf(' ./sim  --steps=5 a.txt').argv, ['./sim', '--steps=5', 'a.txt']);
  for (const line of ['A=1 ./sim', 'ls *', "echo 'a b'", 'ls ~']) t.deepEqual(requestOf(line).argv, ['sh', '-c', line]);
  t.deepEqual(requestOf('x', { name: 'on', value: '--detach' }, { name: 'publish', value: '80, 81' }).options, [
    '--on=--detach',
    '--publish=80',
    '--publish=81',
  ]);
  t.throws(() => requestOf('x', { name: 'detach' }), { message: /no option 'detach'/ });
  t.throws(() => requestOf(' '), { message: /needs a command/ });
});

test('the efficiency falls only if a job would run faster under an even load', (t) => {
  const efficiency = (...loads: number[]) => efficiencyOf(loads.map((load) => ({ load, speed: 10_000, cpus: 1 })));
  t.deepEqual([efficiency(), efficiency(100, 0, 0), efficiency(300, 300)], [100, 100, 100]);
  t.deepEqual([efficiency(400, 0), efficiency(200, 0, 0, 0), efficiency(400, 0, 0, 0)], [50, 50, 25]);
  const cpu = { speed: 10_000, cpus: 1 };
  t.is(
    efficiencyOf([
      { ...cpu, load: 400 },
      { ...cpu, load: 0, blocked: true },
    ]),
    100,
  );
});

test('the migration log neither repeats nor misses an entry when the agent restarts', async (t) => {
  const event = (seq: number, text: string): ClusterEvent => ({ seq, text, type: 'job.stays', time: text, fields: {} });
  let ring = [event(1, 'a'), event(2, 'b')];
  using cluster = Object.assign(new DemoCluster(1, 0), {
    events: async (after: number) => ring.filter(({ seq }) => seq > after),
  });
  const snapshots = new Snapshots(cluster, {});
  const log = async () => (await snapshots.take()).log.map(({ text }) => text).join('');
  t.deepEqual([await log(), await log()], ['ba', 'ba']);
  ring = [event(1, 'c'), event(2, 'd'), event(3, 'e')];
  t.deepEqual([await log(), await log()], ['edcba', 'edcba']);
});

test('the charts have a gap where nothing was recorded', async (t) => {
  const samples = [0, 5000, 60_000].map((time) => ({ time, seconds: 5, running: 1, queued: 0, members: [] }));
  const history = { samples: async () => samples, records: async () => [], mark: async () => {} };
  t.like(await historySummary(history, { from: 0, to: 70_000 }, ''), {
    time: [0, 5000, 10_000, 60_000],
    running: [1, 1, null, 1],
  });
});

test('the demo begins with a history in which the real balancer has queued and migrated jobs', async (t) => {
  using demo = startDemo(12);
  const summary = await historySummary(demo.history, { from: 0, to: demo.now() }, '');
  t.true(summary.ended.some(({ cause, hosts }) => cause === 'exit' && hosts.length > 1));
  t.true(Math.max(...summary.queued.map(Number)) > 10);
  t.true(summary.members.filter(({ arrived }) => arrived > 0).length > 5);
  t.like(
    summary.members.find(({ name }) => name === 'lab-07'),
    { arrived: 0, peakLoad: 0 },
    'it is blocked',
  );
});

test('plumpos history reads ages and dates, and refuses anything else', (t) => {
  t.deepEqual([timeOf('90s', 100_000), timeOf('7d', 5)], [10_000, 0]);
  t.is(timeOf('2026-03-01 14:30', 0), new Date(2026, 2, 1, 14, 30).getTime());
  t.is(timeOf('2026-03-01', 0), new Date(2026, 2, 1).getTime());
  t.is(timeOf('2026-03-01T14:30:05.000Z', 0), Date.UTC(2026, 2, 1, 14, 30, 5));
  for (const text of ['', '5', '1w', '2026-02-30', '2026-13-01', '2026-03-01 25:00', 'yesterday'])
    t.throws(() => timeOf(text, 0), { code: 'PLUMP_USAGE' }, text);
});

// A head's history: resolutions, privacy, bounds, restarts, power cuts and damaged files.
import {
  closeSync,
  cpSync,
  existsSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import test, { type ExecutionContext } from 'ava';
import { VirtualClock } from '#runtime/policy/balance/simulator/virtual-clock.ts';
import { HistoryFile, IN_MEMORY } from '#runtime/policy/history/history-file.ts';
import { MAX_MARKS_PER_USER, MAX_RECORDS, writeBatch } from '#runtime/policy/history/history-tables.ts';
import { History } from '#runtime/policy/history/history.ts';
import { allRecords, csvText, exportRows } from '#runtime/common/display/history-export.ts';
import type { JobView } from '#runtime/common/model/job/job.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { endedJob } from '../../../helpers/jobs/ended-job.ts';

const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000];
const [ALICE, BOB] = [1000, 1001];
const ALWAYS = { from: 0, to: Date.UTC(2100, 0) };

function tempFile(t: ExecutionContext): string {
  const directory = mkdtempSync(path.join(os.tmpdir(), 'plumpos-history-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  return path.join(directory, 'history.db');
}

function job(pid: number, uid: number, host: string): JobView {
  const figures = { moves: 0, tasks: 1, memoryBytes: 5, cpuMs: 7 };
  return {
    pid,
    id: `j${pid}`,
    uid,
    state: 'running',
    host,
    atHome: false,
    started: '',
    argv: ['sim', `${pid}`],
    ...figures,
  };
}

/** A head with one node, whose state a test changes between steps of the clock. */
function head(file = IN_MEMORY, clock = new VirtualClock()) {
  const state = { load: 100, jobs: [] as JobView[], queued: [] as number[], offsetMs: 0 };
  const events: string[] = [];
  const wall = () => clock.wall() + state.offsetMs;
  const history = new History({
    file,
    clock: { now: () => clock.now(), wall, after: (ms, action) => clock.after(ms, action) },
    members: () => [{ name: 'n1', load: state.load, utilisation: 50, freeMB: 300, memoryMB: 1000 } as NodeView],
    jobs: () => state.jobs,
    queuedUsers: () => state.queued,
    publish: (type, text) => events.push(`${type}: ${text}`),
  });
  const move = (pid: number, to: string) => {
    const from = state.jobs.find((view) => view.pid === pid)?.host;
    state.jobs = state.jobs.map((view) => (view.pid === pid ? { ...view, host: to } : view));
    const fields = { id: `j${pid}`, pid, from, to, bytes: 9, frozenMs: 120.4, totalMs: 800, why: 'load' };
    history.observe({ seq: 1, time: '', type: 'job.moved', text: '', fields });
  };
  const last = (ms: number) => ({ from: wall() - ms, to: wall() });
  return { history, root: history.viewFor(0), clock, state, events, move, last };
}

test('the last hour has a sample every 5 s, and older times have averages with their peaks', async (t) => {
  const { root, clock, state, last } = head();
  state.load = 700;
  clock.pass(5000);
  state.load = 100;
  clock.pass(3 * HOUR + MINUTE);
  const fine = await root.samples(last(HOUR));
  t.deepEqual([fine.length, ...new Set(fine.map(({ seconds }) => seconds))], [720, 5]);
  const all = await root.samples(last(4 * HOUR));
  t.deepEqual(all[0]?.members, [['n1', Math.round((700 + 22 * 100) / 23), 700, 50, 700, 700, 1000]]);
  const gaps = all.slice(1).filter(({ time }, at) => time !== (all[at]?.time ?? 0) + 1000 * (all[at]?.seconds ?? 0));
  t.deepEqual(gaps, [], 'coarse samples are followed by the fine ones that are not yet averaged');
  t.is(all.at(-1)?.time, clock.wall());
});

test('records expire after 30 days of recording, but not because the clock jumps', async (t) => {
  const { root, clock, state, last } = head();
  await root.mark('first');
  clock.pass(MINUTE);
  state.offsetMs = 400 * DAY;
  clock.pass(2 * HOUR);
  t.is((await root.records('marks', ALWAYS)).length, 1);
  for (let hour = 0; hour < 730; hour++) {
    state.offsetMs += HOUR - MINUTE;
    clock.pass(MINUTE);
  }
  await root.mark('recent');
  t.deepEqual(
    (await root.records('marks', ALWAYS)).map(({ text }) => text),
    ['recent'],
  );
  t.is((await root.samples(last(500 * DAY))).filter(({ seconds }) => seconds === 3600).length, 720);
});

test('the jobs of a past moment are on the hosts that they had then', async (t) => {
  const { root, clock, state, move } = head();
  state.jobs = [job(1, ALICE, 'n1')];
  clock.pass(MINUTE + 1234);
  const movedAt = clock.wall();
  move(1, 'n2');
  clock.pass(MINUTE);
  state.jobs = [];
  clock.pass(MINUTE);
  const hostsAt = async (time: number) =>
    (await root.records('jobs', { from: time, to: time })).map(({ host }) => host);
  t.deepEqual(await Promise.all([movedAt - 1, movedAt, clock.wall()].map(hostsAt)), [['n1'], ['n2'], []]);
  t.like(await root.records('moves', ALWAYS), [{ time: movedAt, source: 'n1', target: 'n2', frozenMs: 120 }]);
});

test('a user sees only her own jobs, migrations and job counts', async (t) => {
  const { history, clock, state, move } = head();
  state.jobs = [job(1, ALICE, 'n1'), job(2, BOB, 'n1'), job(3, BOB, 'n1')];
  state.queued = [BOB];
  clock.pass(5000);
  move(2, 'n2');
  const seenBy = async (uid: number) => {
    const view = history.viewFor(uid);
    const pids = async (table: 'jobs' | 'moves') => [
      ...new Set((await view.records(table, ALWAYS)).map(({ pid }) => pid)),
    ];
    const [sample] = await view.samples(ALWAYS);
    return [(await pids('jobs')).toSorted((a, b) => a - b), await pids('moves'), sample?.running, sample?.queued];
  };
  t.deepEqual(await seenBy(ALICE), [[1], [], 1, 0]);
  t.deepEqual(await seenBy(BOB), [[2, 3], [2], 2, 1]);
  t.deepEqual(await seenBy(0), [[1, 2, 3], [2], 3, 1]);
  t.deepEqual(await history.viewFor(ALICE).records('jobs', { ...ALWAYS, job: 'j2' }), []);
});

test("the tables are bounded, and one user's marks do not push out another's", async (t) => {
  const file = tempFile(t);
  const move = { job: 'j', pid: 1, uid: 0, source: 'a', target: 'b', why: 'load', bytes: 1, frozenMs: 1, totalMs: 1 };
  const moves = Array.from({ length: MAX_RECORDS + 7 }, (_, time) => ({ ...move, time }));
  {
    using stored = new HistoryFile(file, () => {});
    stored.transaction((sql) => writeBatch(sql, { samples: [], jobs: [], moves }, 0));
  }
  const kept = await allRecords(head(file).root, 'moves', ALWAYS);
  t.deepEqual([kept.length, kept[0]?.time, kept.at(-1)?.time], [MAX_RECORDS, 7, MAX_RECORDS + 6]);
  const { history, root } = head();
  await history.viewFor(ALICE).mark('mine');
  for (let count = 0; count < MAX_MARKS_PER_USER + 5; count++) await history.viewFor(BOB).mark('noise');
  const marks = await allRecords(root, 'marks', ALWAYS);
  t.deepEqual([marks.length, marks[0]?.text], [MAX_MARKS_PER_USER + 1, 'mine']);
  await t.throwsAsync(root.mark(' '), { code: 'PLUMP_USAGE' });
});

test('an ended job has one record, which only its user and root see, and which CSV shows as text', async (t) => {
  const { history, root, clock } = head();
  const ended = endedJob({ time: clock.wall(), argv: ['=sim', 'a\nb'], status: null });
  history.recordEnd(ended);
  t.like(await root.records('ended', ALWAYS), [{ status: null, hosts: ['n1', 'n2'] }]);
  history.recordEnd({ ...ended, status: 137, cause: 'memory', text: 'used up' });
  t.deepEqual(await history.viewFor(BOB).records('ended', ALWAYS), []);
  t.regex(
    csvText('ended', await exportRows(history.viewFor(ALICE), 'ended', ALWAYS)),
    /^time,.*\r\n[^,]+Z,0a1b2c3d,4711,1000,n1 n2,500,4000,3900,104857600,137,memory,'=sim a b,used up,\r\n$/,
  );
});

test('the oldest records of ended jobs make room for new ones', async (t) => {
  const file = tempFile(t);
  const { history, root, clock } = head(file);
  const record = async (pid: number) => {
    history.recordEnd(endedJob({ time: clock.wall(), pid }));
    return (await root.records('ended', ALWAYS)).map((job) => job.pid);
  };
  await record(1);
  await record(2);
  using database = new DatabaseSync(file);
  database.exec(`UPDATE ended SET row = ${MAX_RECORDS} WHERE pid = 2`);
  t.deepEqual(await record(3), [3, 2]);
});

test('a restart loses no sample, not even for the average of the current interval', async (t) => {
  const file = tempFile(t);
  const first = head(file);
  first.state.load = 300;
  first.clock.pass(25_000);
  first.history[Symbol.dispose]();
  const { root, clock } = head(file, first.clock);
  clock.pass(2 * HOUR);
  t.is((await root.samples(ALWAYS))[0]?.members[0]?.[1], Math.round((5 * 300 + 18 * 100) / 23));
  t.is(statSync(file).mode & 0o777, 0o600);
});

test('a power cut at any point of the log leaves whole minutes and no damage', async (t) => {
  const file = tempFile(t);
  head(file).clock.pass(4 * MINUTE);
  const { size } = statSync(`${file}-wal`);
  const counts = new Set<number>();
  for (const bytes of [...Array.from({ length: Math.ceil(size / 3001) }, (_, step) => step * 3001), size]) {
    const copy = `${file}.${bytes}`;
    for (const suffix of ['', '-wal']) cpSync(file + suffix, copy + suffix);
    truncateSync(`${copy}-wal`, bytes);
    const { history, root, events } = head(copy);
    counts.add((await root.samples(ALWAYS)).length);
    t.deepEqual(events, []);
    history[Symbol.dispose]();
  }
  t.deepEqual([...counts], [0, 12, 24, 36, 48]);
});

/** Returns a closed history with ten minutes of samples and a mark. */
async function recorded(t: ExecutionContext): Promise<string> {
  const file = tempFile(t);
  const { history, root, clock } = head(file);
  clock.pass(10 * MINUTE);
  await root.mark('kept');
  history[Symbol.dispose]();
  return file;
}

function overwrite(file: string, at: number, text: string): void {
  const descriptor = openSync(file, 'r+');
  writeSync(descriptor, text, at);
  closeSync(descriptor);
}

const DAMAGES: Record<string, readonly [damage: (file: string) => void, marksLeft: number]> = {
  'a file that is no database': [(file) => writeFileSync(file, 'x'.repeat(5000)), 0],
  'a truncated file': [(file) => truncateSync(file, 6000), 0],
  'a destroyed page of samples': [(file) => overwrite(file, 4096, 'x'.repeat(4096)), 1],
  'garbage inside a sample': [(file) => overwrite(file, readFileSync(file).lastIndexOf('[["n1",100,100'), '}}'), 1],
};
for (const [name, [damage, marksLeft]] of Object.entries(DAMAGES))
  test(`${name} is set aside and reported, and recording continues`, async (t) => {
    const file = await recorded(t);
    const database = new DatabaseSync(file);
    database.exec('VACUUM');
    database.close();
    damage(file);
    const { root, clock, events, last } = head(file);
    await root.samples(ALWAYS);
    clock.pass(2 * HOUR);
    await root.samples(ALWAYS);
    t.is((await root.samples(last(HOUR))).length, 720);
    t.is((await root.records('marks', ALWAYS)).length, marksLeft);
    t.regex(events.join('\n'), /^history\.damaged: the history was damaged [^\n]*$/);
    t.true(existsSync(`${file}.damaged`));
  });

test('the file of a newer release is left as it is, and one event says so', async (t) => {
  const file = await recorded(t);
  const database = new DatabaseSync(file);
  database.exec('PRAGMA user_version = 3');
  database.close();
  const before = readFileSync(file);
  const { root, clock, events } = head(file);
  clock.pass(5 * MINUTE);
  await t.throwsAsync(root.samples(ALWAYS), { message: /has version 3, and this release reads 2/ });
  t.regex(events.join('\n'), /^history\.failed: [^\n]*$/);
  t.true(before.equals(readFileSync(file)));
});

test('exported CSV keeps formulas, quotes and line breaks as text', async (t) => {
  const { root } = head();
  for (const text of ['=1+1', ' @SUM(A1)', 'a,"b"\nc', '-x;=y']) await root.mark(text);
  const lines = csvText('marks', await exportRows(root, 'marks', ALWAYS)).split('\r\n');
  t.deepEqual(
    lines.map((line) => line.replace('2026-01-01T00:00:00.000Z,0,', '')),
    ['time,uid,text', "'=1+1", "' @SUM(A1)", '"a,""b"" c"', `"'-x;=y"`, ''],
  );
});

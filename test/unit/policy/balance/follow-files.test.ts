import test from 'ava';
import { type FileUse, smoothedUses } from '#runtime/policy/balance/core/offload/file-use.ts';
import { type FilesHost, jobForFiles, withFilesHold } from '#runtime/policy/balance/follow-files.ts';
import type { LocalJob } from '#runtime/policy/balance/local-job.ts';
import type { LoadFigures } from '#runtime/common/model/member/load-figures.ts';

const [SELF, DATA, OTHER] = ['fd00::1', 'fd00::2', 'fd00::3'];
const NOW = 600_000;
const KNOBS = { stay: false, lstay: false, block: false, quiet: false };
const IDLE: LoadFigures = { work: 0, speed: 10_000, cpus: 1, freeMB: 500, blocked: false, pressed: false };
const cost = { moveCost: () => ({ fixedS: 2, linkMBs: 10, cpuS: 1 }) };

const use = (member: string, waiting: number, megabytes: number): FileUse => ({
  member,
  waiting,
  bytes: megabytes * 2 ** 20,
  calls: 8 * megabytes,
});

function jobWith(files: readonly FileUse[], patch: Partial<LocalJob> = {}): LocalJob {
  const never = Number.NEGATIVE_INFINITY;
  const times = { startedMs: 0, movedMs: never, movedBeforeMs: never, ttyMs: never };
  const reading = { files, ref: { home: SELF } } as unknown as LocalJob['reading'];
  const free = { hints: [], pinned: false, resting: false, mayBeOn: undefined };
  return { id: 1, home: 0, weight: 10, memoryMB: 10, needMB: 25, reading, ...times, ...free, ...patch };
}

function targetOf(job: LocalJob, there: Partial<LoadFigures> = {}, knobs = {}): string | undefined {
  const host: FilesHost = {
    ...cost,
    work: () => 10,
    cpus: () => 1,
    speed: () => 10_000,
    outgoing: () => ({ count: 0, memoryMB: 0 }),
    jobs: () => [job],
    loadOf: () => ({ figures: { ...IDLE, ...there } }),
  };
  const book = { at: (member: string) => [SELF, DATA, OTHER].indexOf(member) };
  return jobForFiles(host, { self: SELF, book, knobs: { ...KNOBS, ...knobs }, now: NOW })?.to;
}

const BOUND = [use(DATA, 0.8, 8), use(OTHER, 0.1, 1)];

test('a job that mostly waits for one member goes there, also with the hint iojob', (t) => {
  t.is(targetOf(jobWith(BOUND)), DATA);
  t.is(targetOf(jobWith(BOUND, { hints: ['iojob'] })), DATA);
});

test('a job stays if it computes, or uses as many files here as there', (t) => {
  t.is(targetOf(jobWith([use(DATA, 0.1, 1)], { weight: 90 })), undefined);
  t.is(targetOf(jobWith([use(DATA, 0.8, 8), use(SELF, 0.1, 8)])), undefined);
});

test('a job stays if the member with its files is crowded, slow, blocked or short of memory', (t) => {
  for (const there of [{ work: 300 }, { speed: 4000 }, { blocked: true }, { pressed: true }, { freeMB: 30 }])
    t.is(targetOf(jobWith(BOUND), there), undefined, JSON.stringify(there));
  t.is(targetOf(jobWith(BOUND, { home: 1 }), { blocked: true }), DATA, 'a home takes its own jobs');
});

test('locks, masks, delays and switches keep a job from its files', (t) => {
  const patches = [{ pinned: true }, { mayBeOn: () => false }, { movedMs: NOW - 1000 }, { startedMs: NOW - 2000 }];
  for (const patch of patches) t.is(targetOf(jobWith(BOUND, patch)), undefined, Object.keys(patch).join());
  for (const knob of ['stay', 'lstay', 'quiet']) t.is(targetOf(jobWith(BOUND), {}, { [knob]: true }), undefined, knob);
});

test('a job that works on local files does not leave for load', (t) => {
  const rests = (...files: FileUse[]) => withFilesHold(jobWith(files), cost, SELF).resting;
  t.true(rests(use(SELF, 0.05, 8)));
  t.false(rests(use(SELF, 0.01, 0.5)));
  t.false(rests(use(SELF, 0.1, 3), use(DATA, 0.8, 8)));
});

test('a burst of traffic moves no job, lasting traffic does, and old traffic is forgotten', (t) => {
  const after = (seconds: number, readings: readonly FileUse[], before: FileUse[] = []): FileUse[] =>
    seconds === 0 ? before : after(seconds - 1, readings, smoothedUses(before, readings));
  t.is(targetOf(jobWith(after(2, BOUND))), undefined);
  t.is(targetOf(jobWith(after(6, BOUND))), DATA);
  t.deepEqual(after(60, [], after(6, BOUND)), []);
});

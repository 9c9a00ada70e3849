// The states of a guest: the steps that each admits, the legal transitions, and what they save.
import test from 'ava';
import { PlumpError } from '#runtime/common/base/errors.ts';
import type { DumpRecord } from '#runtime/common/model/job/guest.ts';
import type { JobSpec } from '#runtime/common/model/job/job-spec.ts';
import { GuestLife, type GuestState, type GuestStep } from '#runtime/jobs/host/core/guest-life.ts';

const ref = { home: 'fd00::1', id: '0badcafe', generation: 1 };
const spec = { pid: 7 } as JobSpec;
const dump = { bytes: 1 } as DumpRecord;

const TRANSITIONS = {
  beginStart: (life) => life.beginStart(spec),
  started: (life) => life.started(42),
  failExec: (life) => life.failExec({ exec: 2 }),
  beginReceiving: (life) => life.beginReceiving(),
  beginRestore: (life) => life.beginRestore(spec, dump),
  restored: (life) => life.restored(),
  go: (life) => life.go(),
  quiesce: (life) => life.quiesce([43]),
  beginDump: (life) => life.beginDump(),
  dumped: (life) => life.dumped(dump, 'fd00::2'),
  resume: (life) => life.resume(),
  end: (life) => life.end(),
} satisfies Record<string, (life: GuestLife) => void>;
type Transition = keyof typeof TRANSITIONS;

/** The transitions besides `end` that each state accepts. */
const NEXT: Record<GuestState, Partial<Record<Transition, GuestState>>> = {
  reserved: { beginStart: 'starting', beginReceiving: 'receiving' },
  starting: { beginStart: 'starting', started: 'running', failExec: 'over', resume: 'running' },
  receiving: { beginRestore: 'restoring' },
  restoring: { beginRestore: 'restoring', restored: 'prepared' },
  prepared: { go: 'running', resume: 'running' },
  running: { quiesce: 'quiet' },
  quiet: { beginDump: 'dumping', resume: 'running' },
  dumping: { beginDump: 'dumping', dumped: 'dumped', resume: 'running' },
  dumped: { resume: 'running' },
  over: {
    started: 'over',
    failExec: 'over',
    beginReceiving: 'over',
    restored: 'over',
    go: 'over',
    dumped: 'over',
    resume: 'over',
  },
};

const ADMITTED: Record<GuestState, Partial<Record<GuestStep, 'begins' | 'done'>>> = {
  reserved: { start: 'begins', prepare: 'begins' },
  starting: { start: 'begins', resume: 'begins' },
  receiving: { prepare: 'done', receive: 'begins', restore: 'begins' },
  restoring: { restore: 'begins' },
  prepared: { restore: 'done', go: 'begins', resume: 'begins' },
  running: { start: 'done', go: 'done', link: 'begins', precopy: 'begins', quiet: 'begins', resume: 'done' },
  quiet: { start: 'done', quiet: 'done', dump: 'begins', resume: 'begins' },
  dumping: { start: 'done', quiet: 'done', dump: 'begins', resume: 'begins' },
  dumped: { start: 'done', quiet: 'done', dump: 'done', send: 'begins', resume: 'begins' },
  over: { start: 'done', quiet: 'done', resume: 'done' },
};
const STEPS = new Set(Object.values(ADMITTED).flatMap((steps) => Object.keys(steps) as GuestStep[]));

for (const state of Object.keys(NEXT) as GuestState[]) {
  test(`a guest that is ${state} admits its steps and refuses the others`, (t) => {
    const life = new GuestLife({ ref, state }, () => t.fail('nothing is saved'));
    for (const step of STEPS) {
      const expected = ADMITTED[state][step];
      if (expected) t.is(life.admit(step), expected, step);
      else t.throws(() => life.admit(step), { code: 'PLUMP_REFUSED' }, step);
    }
    if (state === 'running') t.notThrows(() => life.checkRunning());
    else t.throws(() => life.checkRunning(), { code: 'PLUMP_BUSY' });
  });

  test(`a guest that is ${state} changes only by a legal transition`, (t) => {
    for (const name of Object.keys(TRANSITIONS) as Transition[]) {
      const record = { ref, state };
      const life = new GuestLife(record, (change) => Object.assign(record, change));
      const next = name === 'end' ? 'over' : NEXT[state][name];
      if (next) TRANSITIONS[name](life);
      else t.throws(() => TRANSITIONS[name](life), { code: 'PLUMP_SYSTEM' }, name);
      t.is(life.state, next ?? state, name);
      t.is(record.state, life.state, name);
    }
  });
}

test("a guest's state is saved in one write with what the next agent needs in that state", (t) => {
  const saved: unknown[] = [];
  const life = new GuestLife({ ref, state: 'reserved' }, (change) => saved.push(change));
  for (const name of ['beginStart', 'started', 'quiesce', 'beginDump', 'dumped', 'resume'] as const)
    TRANSITIONS[name](life);
  t.deepEqual(saved, [
    { state: 'starting', spec },
    { state: 'running', started: {}, pid: 42 },
    { state: 'quiet', stopped: [43] },
    { state: 'dumping', images: false },
    { state: 'dumped', images: true, dump, target: 'fd00::2' },
    { state: 'running', images: false },
  ]);
});

test("a step counts as done even if the guest's record could not be saved", (t) => {
  const life = new GuestLife({ ref, state: 'prepared' }, () => {
    throw new PlumpError('PLUMP_DISK', 'the disk is full');
  });
  t.throws(() => life.go(), { code: 'PLUMP_DISK' });
  t.is(life.admit('go'), 'done');
});

// Injects every fault at every point of a start. The program must start at most once, on another member if one is
// suitable. The caller must get a running job or an error message, and nothing may be left behind.
import test from 'ava';
import { sampled } from '../../../../../helpers/common/sampled.ts';
import type { Job } from '#runtime/jobs/job/core/job.ts';
import type { StartAnswer } from '#runtime/jobs/home/core/hooks.ts';
import { violations } from '../../../../../helpers/jobs/move-room/aftermath.ts';
import { type Fault, FAULTS, MACHINE_FAULTS, type Scene } from '../../../../../helpers/jobs/move-room/faults.ts';
import { exit, leaveLane, runPlain } from '../../../../../helpers/jobs/move-room/lane-steps.ts';
import { MoveRoom } from '../../../../../helpers/jobs/move-room/move-room.ts';

/** If `busy`, home is overloaded, so that `best` selects another member. */
interface Start {
  readonly where: 'best' | 'home' | 'n1';
  readonly busy: boolean;
  /** The previous job has left a lane. */
  readonly inLane?: true;
}

const STARTS: readonly Start[] = [
  { where: 'home', busy: false },
  { where: 'n1', busy: true },
  { where: 'best', busy: true },
];

const LANE_STARTS: readonly Start[] = [
  { where: 'home', busy: false, inLane: true },
  { where: 'n1', busy: true, inLane: true },
];

function roomFor({ busy }: Start): MoveRoom {
  const room = new MoveRoom({ locks: true });
  if (busy) room.member('home').place = { runnable: 9 };
  return room;
}

async function readyRoom(start: Start): Promise<MoveRoom> {
  const room = roomFor(start);
  await room.clock.passGently(3000);
  if (start.inLane) await leaveLane(room, start.where);
  return room;
}

/** The injection points of a start without faults, and the member on which the job starts. */
async function stepsOf(start: Start): Promise<{ steps: string[]; to: string }> {
  const room = await readyRoom(start);
  const before = room.points.length;
  const job = await room.run(start.where);
  return { steps: room.points.slice(before), to: room.hostName(job) };
}

interface Outcome {
  readonly answer?: StartAnswer;
  readonly refusal?: string;
}

async function play(start: Start, fault: Fault, to: string, step: number): Promise<string[]> {
  const room = await readyRoom(start);
  let job: Job | undefined;
  const scene = (): Scene => ({ from: 'home', to, locks: true, room, job: (job ?? { id: 'none', host: '' }) as Job });
  const act = () => {
    job = room.home.jobs()[0];
    fault.strike(scene());
  };
  room.strike = { at: room.points.length + step, act };
  const asked: Promise<Outcome> = room.ask(start.where).then(
    (answer) => ({ answer }),
    (error: Error) => ({ refusal: error.message }),
  );
  const outcome = await room.outcome(asked);
  await room.clock.passGently(40_000);
  if (outcome.answer !== undefined && 'job' in outcome.answer) job = outcome.answer.job;
  const ended = outcome.refusal === undefined ? fault.mayEnd : mayBeRefused(start, fault);
  const left = await room.settled(() =>
    violations({ ...scene(), mayEnd: () => ended?.(scene()), status: fault.status }),
  );
  return [
    ...room.files.violations,
    ...left,
    ...(outcome.refusal === '' && fault.name !== 'the deputy killed' ? ['the refusal has no message'] : []),
  ];
}

/** A start may fail only if it is restricted to one member, or the fault prevents it on every member. */
function mayBeRefused(start: Start, fault: Fault): Fault['mayEnd'] {
  const excuse = start.where === 'n1' || fault.mayEnd !== undefined || fault.name.startsWith('the disk');
  return excuse ? () => /^/ : undefined;
}

for (const start of [...STARTS, ...LANE_STARTS])
  for (const fault of FAULTS) {
    if (fault.not?.({ from: 'home', to: start.where === 'home' ? 'home' : 'n1', locks: true }) === true) continue;
    const place = `${start.where}${start.inLane ? ' in a lane' : ''}`;
    test(`run on ${place} starts at most once and leaves nothing at every step: ${fault.name}`, async (t) => {
      const { steps, to } = await stepsOf(start);
      t.is(steps.includes('reserve is asked'), start.inLane === undefined);
      const bad: string[] = [];
      for (const [index, step] of sampled(steps))
        for (const problem of await play(start, fault, to, index)) bad.push(`${index} when ${step}: ${problem}`);
      t.deepEqual(bad, []);
    });
  }

/** Injects the fault while a job leaves its lane, and then starts the next job. Returns undefined after the last step. */
async function playHandOver(where: string, fault: Fault, step: number): Promise<string[] | undefined> {
  const room = new MoveRoom({ locks: true });
  await room.clock.passGently(3000);
  const scene = { from: 'home', to: where, locks: true, room, job: await runPlain(room, where) };
  room.strike = { at: room.points.length + step, act: () => fault.strike(scene) };
  await exit(room, scene.job);
  if (room.strike !== undefined) return undefined;
  const answer = room.member('home').power ? await room.outcome(room.ask(where).catch(() => undefined)) : undefined;
  await room.clock.passGently(40_000);
  const job = answer !== undefined && 'job' in answer ? answer.job : scene.job;
  const mayEnd = () => (job === scene.job ? mayBeRefused({ where, busy: true } as Start, fault) : fault.mayEnd);
  const left = await room.settled(() => violations({ ...scene, job, mayEnd: () => mayEnd()?.({ ...scene, job }) }));
  return [...room.files.violations, ...left];
}

for (const { where } of LANE_STARTS)
  for (const fault of MACHINE_FAULTS.filter(({ not }) => not?.({ from: 'home', to: where, locks: true }) !== true))
    test(`a lane on ${where} is passed on or leaves nothing at every step: ${fault.name}`, async (t) => {
      const bad: string[] = [];
      let step = 0;
      for (let found; (found = await playHandOver(where, fault, step)); step++)
        bad.push(...found.map((problem) => `${step}: ${problem}`));
      t.deepEqual(bad, []);
      t.true(step >= 4);
    });

test('a failed start falls back to the next member, or is reported if the member was requested', async (t) => {
  for (const on of ['reserve', 'start'] as const)
    for (const what of ['fails', 'hangs', 'is refused'] as const) {
      const best = roomFor({ where: 'best', busy: true });
      for (const name of ['n1', 'n2']) best.member(name).host.faults.push({ on, what });
      const job = await best.run('best');
      t.is(best.hostName(job), 'home', `${on} ${what}`);
      t.deepEqual(await best.settled(() => violations({ room: best, job, locks: true, mayEnd: () => undefined })), []);
      t.deepEqual(best.files.violations, []);
      const named = roomFor({ where: 'n1', busy: true });
      named.member('n1').host.faults.push({ on, what });
      await t.throwsAsync(named.run('n1'), { message: new RegExp(`^n1: ${on} ${what}`) });
      await named.clock.passGently(10_000);
      t.deepEqual([named.copies(), [...named.journal], [...named.kernel.access]], [[], [], []]);
    }
});

test("a program starts at most once and leaves nothing if home's kernel or relay fails", async (t) => {
  for (const start of STARTS)
    for (const on of ['grant', 'route', 'publish', 'connect'] as const) {
      const room = roomFor(start);
      room.failing.push(on);
      const outcome: Outcome = await room.outcome(
        room.ask(start.where).then(
          (answer) => ({ answer }),
          (error: Error) => ({ refusal: error.message }),
        ),
      );
      const name = `run on ${start.where}: ${on}`;
      const job = outcome.answer !== undefined && 'job' in outcome.answer ? outcome.answer.job : undefined;
      const before = job ?? room.home.endedJobs()[0];
      if (before === undefined) throw new Error('no job');
      const mayEnd = () => (job ? undefined : /./);
      t.deepEqual(await room.settled(() => violations({ room, job: before, locks: true, mayEnd })), [], name);
      t.deepEqual(room.files.violations, [], name);
      if (on === 'publish') t.deepEqual(room.files.written(before.id), [], 'the program did not run without its port');
    }
});

test('a job waits for its only allowed member when that misses the timeout of the reservation', async (t) => {
  const start = { where: 'n1', busy: true } as const;
  const step = (await stepsOf(start)).steps.findIndex((point) => point.includes('reserve'));
  t.true(step >= 0);
  const room = roomFor(start);
  await room.clock.passGently(3000);
  room.strike = { at: room.points.length + step, act: () => void (room.nextMessage = 'lost') };
  t.is(room.hostName(await room.run('n1')), 'n1');
});

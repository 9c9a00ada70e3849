// Injects faults at every point of `checkpoint --stop` with its trial, and of a fallback to the previous checkpoint.
// The job must keep a checkpoint that works, and end as stopped only with one.
import test from 'ava';
import { sampled } from '../../../../helpers/common/sampled.ts';
import { isStarting } from '#runtime/jobs/job/core/job-state.ts';
import { violations } from '../../../../helpers/jobs/move-room/aftermath.ts';
import { type Fault, FAULTS, type MigrationCase, type Scene } from '../../../../helpers/jobs/move-room/faults.ts';
import { MoveRoom } from '../../../../helpers/jobs/move-room/move-room.ts';

const STOPPED = 75;
/** A job with a checkpoint outlives its host. */
const FAILS_A_HOST = /^(link from|source|target)/;

/** `to` is the only member that has room for a trial. */
interface Case extends MigrationCase {
  readonly name: string;
  readonly faults: RegExp;
  readonly spoils: boolean;
  readonly fallsBack?: boolean;
}

const AGENTS = /agent|disk|^home rebooted$/;
const CASES: readonly Case[] = [
  {
    name: 'a stop with a trial on another node',
    from: 'n1',
    to: 'n2',
    locks: true,
    spoils: false,
    faults: /^(target|the)|agent/,
  },
  {
    name: 'a failing trial on another node',
    from: 'n1',
    to: 'n2',
    locks: true,
    spoils: true,
    faults: /agent|power|^the|minute$/,
  },
  { name: "a failing trial on the job's host", from: 'n1', to: 'n1', locks: true, spoils: true, faults: AGENTS },
  { name: 'a failing trial at home', from: 'home', to: 'home', locks: true, spoils: true, faults: AGENTS },
  { name: 'a fallback', from: 'n1', to: 'home', locks: true, spoils: true, fallsBack: true, faults: AGENTS },
];

async function sceneOf(each: Case): Promise<Scene> {
  const room = new MoveRoom(each);
  const job = await room.run(each.from, { recovery: { checkpointMs: 3_600_000 } });
  const take = () => room.outcome(room.home.checkpoints.take(job, { stops: false }));
  await take();
  await room.clock.passGently(2000);
  room.checkpoints.spoils = each.spoils;
  if (each.fallsBack) {
    await take().catch(() => {});
    room.cut('home', each.from);
    room.clock.after(60_000, () => room.cut('home', each.from, false));
    await room.clock.passGently(13_000);
  }
  for (const name of ['home', 'n1', 'n2']) if (name !== each.to) room.member(name).place = { freeBytes: 0 };
  return { ...each, room, job };
}

async function begin({ fallsBack }: Case, { room, job }: Scene): Promise<void> {
  if (!fallsBack) return void (await room.home.checkpoints.take(job, { stops: true }).catch(() => {}));
  await room.home.forget(job).catch(() => {});
  while (room.home.jobs().some(isStarting)) await new Promise<void>((done) => void room.clock.after(100, done));
}

async function stepsOf(each: Case): Promise<string[]> {
  const scene = await sceneOf(each);
  const before = scene.room.points.length;
  await scene.room.outcome(begin(each, scene));
  return scene.room.points.slice(before);
}

async function play(each: Case, fault: Fault, step: number): Promise<string[]> {
  const scene = await sceneOf(each);
  const { room, job } = scene;
  room.strike = {
    at: room.points.length + step,
    act: () => fault.strike({ ...scene, job: room.home.jobs()[0] ?? job }),
  };
  void begin(each, scene);
  await room.clock.passGently(40_000);
  for (const member of room.members.values()) member.place = {};
  room.clock.after(180_000, () => ['n1', 'n2'].forEach((name) => room.member(name).power || room.powerOn(name)));
  const told = () => room.deputies.told.get(job.id);
  // A checkpoint that does not work may stop the job only if the user is told that it is untested.
  const stop = each.spoils ? /untested checkpoint$/ : /^the job was stopped/;
  const mayEnd = () =>
    told()?.status === STOPPED ? stop : FAILS_A_HOST.test(fault.name) ? undefined : fault.mayEnd && /^/;
  const status = () => (told()?.status === STOPPED ? STOPPED : fault.status);
  const left = await room.settled(() => violations({ ...scene, mayEnd, status: status() }));
  const isSaved = room.checkpoints.of(job.id).some(({ token }) => !room.checkpoints.images.get(token)?.isUnusable);
  // A copy that the journal lacks would be found as a stray one.
  const strays = fault.name.includes('agent') ? room.events.filter((event) => event.startsWith('job.stray')) : [];
  return [...room.files.violations, ...left, ...strays, ...(isSaved ? [] : ['no checkpoint works'])];
}

for (const each of CASES)
  for (const fault of FAULTS) {
    if (fault.not?.(each) === true || !each.faults.test(fault.name)) continue;
    test(`${each.name} keeps its guarantees at every step: ${fault.name}`, async (t) => {
      const steps = await stepsOf(each);
      // The steps before the commit are those of any checkpoint.
      const first = steps.indexOf('the commit of the checkpoint begins');
      const bad: string[] = [];
      for (const [index, step] of sampled(steps))
        if (index >= first && !step.startsWith('list '))
          for (const problem of await play(each, fault, index)) bad.push(`${index} when ${step}: ${problem}`);
      t.deepEqual(bad, []);
    });
  }

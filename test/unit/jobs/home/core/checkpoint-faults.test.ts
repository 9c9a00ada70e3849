// Injects every fault at every point of a checkpoint, of a resume and of a restart. The job may end only if its home
// reboots or a user ends it, and an old copy must never write after the new one has begun.
import test from 'ava';
import { sampled } from '../../../../helpers/common/sampled.ts';
import { violations } from '../../../../helpers/jobs/move-room/aftermath.ts';
import { type Fault, FAULTS, type MigrationCase, type Scene } from '../../../../helpers/jobs/move-room/faults.ts';
import { MoveRoom } from '../../../../helpers/jobs/move-room/move-room.ts';
import { isStarting } from '#runtime/jobs/job/core/job-state.ts';

const HOUR_MS = 3_600_000;
/** A host is `lost` after 10 s, and may then be forgotten. */
const SILENT_MS = 13_000;
/** A host that fails ends a job without a checkpoint, but none of these. */
const FAILS_A_HOST = /^(link from|source|target)/;

interface Case extends MigrationCase {
  readonly name: string;
  readonly retries?: number;
  readonly faults?: RegExp;
  prepare?(scene: Scene): Promise<void>;
  /** Begins the steps, and resolves when they are over. */
  begin(scene: Scene): Promise<unknown>;
}

const take = ({ room, job }: Scene) => room.home.checkpoints.take(job, { stops: false });

/** The old copy lives on behind the cut, and gets its link back a minute later. */
async function cutOff({ room, from }: Scene): Promise<void> {
  room.cut('home', from);
  room.clock.after(60_000, () => room.cut('home', from, false));
  await room.clock.passGently(SILENT_MS);
}

async function forget({ room, job }: Scene): Promise<void> {
  await room.home.forget(job);
  while (room.home.jobs().some(isStarting)) await new Promise<void>((done) => void room.clock.after(100, done));
}

const AWAY = { from: 'n1', to: 'n2', locks: true } as const;
const CASES: readonly Case[] = [
  { name: 'a checkpoint on a node', ...AWAY, to: 'home', begin: take },
  { name: 'a checkpoint at home', from: 'home', to: 'home', locks: true, begin: take },
  { name: 'a resume', ...AWAY, prepare: cutOff, begin: forget },
  { name: 'a restart', ...AWAY, retries: 3, prepare: cutOff, begin: forget },
  {
    name: 'a migration of a job with a checkpoint',
    ...AWAY,
    faults: /power|^(source|target) rebooted|home to .* 5 minutes/,
    begin: ({ room, job, to }) => room.home.move(job, { member: room.member(to).host.overlay }),
  },
];

async function sceneOf(each: Case): Promise<Scene> {
  const { from, retries } = each;
  const room = new MoveRoom(each);
  room.files.mayRestart = retries !== undefined;
  const place = (name: string) => (name === from ? 0 : name === 'home' ? 9 : 5);
  for (const name of ['home', 'n1', 'n2']) room.member(name).place = { runnable: place(name) };
  const job = await room.run('best', { recovery: retries === undefined ? { checkpointMs: HOUR_MS } : { retries } });
  const scene = { ...each, room, job };
  await room.clock.passGently(1000);
  if (retries === undefined) await room.outcome(take(scene));
  await room.clock.passGently(2000);
  // Its load report would still attract the job while it is cut off.
  room.member(from).place = { runnable: 7 };
  await each.prepare?.(scene);
  return scene;
}

async function stepsOf(each: Case): Promise<string[]> {
  const scene = await sceneOf(each);
  const before = scene.room.points.length;
  await scene.room.outcome(each.begin(scene));
  return scene.room.points.slice(before);
}

async function play(each: Case, fault: Fault, step: number): Promise<string[]> {
  const scene = await sceneOf(each);
  const { room } = scene;
  const current = () => ({ ...scene, job: room.home.jobs()[0] ?? scene.job });
  room.strike = { at: room.points.length + step, act: () => fault.strike(current()) };
  each.begin(scene).catch(() => {});
  await room.clock.passGently(40_000);
  // A host that never returns would stay fenced, with its stale copy in the journal.
  room.clock.after(180_000, () => ['n1', 'n2'].forEach((name) => room.member(name).power || room.powerOn(name)));
  // The deputy's message also names the checkpoint, so the patterns of the faults do not fit.
  const mayEnd = () => (FAILS_A_HOST.test(fault.name) ? undefined : fault.mayEnd && /^/);
  const left = await room.settled(() => violations({ ...scene, mayEnd, status: fault.status }));
  const isSaved = each.retries !== undefined || room.checkpoints.stored.has(scene.job.id);
  return [...room.files.violations, ...left, ...(isSaved ? [] : ['its checkpoint is gone'])];
}

for (const each of CASES)
  for (const fault of FAULTS) {
    if (fault.not?.(each) === true || each.faults?.test(fault.name) === false) continue;
    test(`${each.name} keeps its guarantees at every step: ${fault.name}`, async (t) => {
      const steps = await stepsOf(each);
      const bad: string[] = [];
      for (const [index, step] of sampled(steps))
        if (!step.startsWith('list '))
          for (const problem of await play(each, fault, index)) bad.push(`${index} when ${step}: ${problem}`);
      t.deepEqual(bad, []);
    });
  }

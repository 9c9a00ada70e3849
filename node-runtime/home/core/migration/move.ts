import { textOf } from '../../../base/byte-text.ts';
import { messageOf, PlumpError } from '../../../base/errors.ts';
import type { DumpRecord, Reservation } from '../../../model/guest.ts';
import type { HomeMount } from '../../../model/job-spec.ts';
import type { MoveReport } from '../../../model/job.ts';
import { markStale } from '../stale-copies.ts';
import type { HomeContext } from '../home-context.ts';
import { isServed } from '../../../job/core/home-mounts.ts';
import { addressOf, currentRef, type Job, type Move, refOf } from '../../../job/core/job.ts';
import { cpuNeedAfterMove, cpuNeedOf } from '../job-cpu.ts';
import { specFor, untilCleared } from '../start.ts';
import { abortMove } from './abort.ts';
import { finishMove } from './finish.ts';
import { imageCapacity } from './image-capacity.ts';
import { Steps } from './steps.ts';

/**
 * Moves a job while it runs: f7 §2, step by step. Until the decision (11) every failure ends in {@link abortMove} and the
 * job runs on where it was; after it nothing is undone. Returns when the job runs at the target.
 * @param room number under which the target's balancer promised room
 * @throws PlumpError saying why it stayed, or how it ended
 */
export async function moveJob(home: HomeContext, job: Job, to: string, room?: number): Promise<MoveReport> {
  const begun = home.clock.now();
  const from = home.contacts.name(job.host);
  const steps = new Steps(home.clock);
  const move = await begin(home, job, to);
  let record: DumpRecord;
  try {
    const { dump, mounts } = await prepare(home, job, move, { steps, room });
    record = dump;
    await steps.time('decide', commit(home, job, move, mounts));
  } catch (error) {
    await abortMove(home, job, move);
    throw error;
  }
  await finishMove(home, job, steps);
  const { bytes, frozenMs } = record;
  return {
    id: job.id,
    pid: job.deputy.pid,
    from,
    to: home.contacts.name(to),
    bytes,
    frozenMs,
    stillMs: steps.between('hold', 'connect'),
    totalMs: home.clock.now() - begun,
    steps: steps.done,
  };
}

/** The target of a move did not do what it had said it would. */
export class TargetError extends PlumpError {}

/** What the target is asked for during a move: unless nobody wants it any more, that it fails is its own fault. */
async function byTarget<T>(job: Job, move: Move, step: Promise<T>): Promise<T> {
  try {
    return await step;
  } catch (error) {
    checkWanted(job, move);
    const code = error instanceof PlumpError ? error.code : 'PLUMP_SYSTEM';
    throw new TargetError(code, messageOf(error), { cause: error });
  }
}

/** Sooner than a host forgets a reservation (jobs/forsaken.ts). */
const RENEW_MS = 30_000;

/** Does the other thing again and again as long as the work lasts; whether that succeeds, the next step will show. */
async function withRenewal<T>({ clock }: HomeContext, work: Promise<T>, other: () => Promise<void>): Promise<T> {
  let timer: Disposable;
  const again = () =>
    (timer = clock.after(RENEW_MS, () => {
      again();
      other().catch(() => {});
    }));
  again();
  return await work.finally(() => timer[Symbol.dispose]());
}

/** Step 0. */
async function begin(home: HomeContext, job: Job, to: string): Promise<Move> {
  const move: Move = { phase: 'open', to, generation: ++job.lastGeneration, token: home.newToken() };
  home.waiting.set(job, to);
  job.move = move;
  try {
    await home.table.save(job);
  } catch (error) {
    home.waiting.delete(job);
    job.move = undefined;
    throw error;
  }
  return move;
}

/** Steps 1 to 10: in the end the job is at the target, whole and stopped, and stopped at the source. */
async function prepare(
  home: HomeContext,
  job: Job,
  move: Move,
  { steps, room }: { readonly steps: Steps; readonly room: number | undefined },
): Promise<{ readonly dump: DumpRecord; readonly mounts: readonly HomeMount[] }> {
  const { to, generation, token } = move;
  const source = home.host(job.host);
  const target = home.host(to);
  const from = currentRef(home.self, job);
  const there = refOf(home.self, job, generation);
  const go = <T>(name: string, step: Promise<T>) =>
    steps.time(name, step).then((value) => (checkWanted(job, move), value));

  await go('clear', untilCleared(home, job, to));
  const spec = await go('grant', specFor(home, job, to));
  const want = { ...(await go('look', wantOf(home, job, move))), ...(room === undefined ? {} : { room }) };
  await go('reserve', byTarget(job, move, target.reserve(there, want)));
  await go('hold', home.relay.wait(job));
  await go('quiet', source.quiet(from, generation));
  const images = { overlay: to, generation, token };
  const record = await go(
    'dump',
    withRenewal(home, source.dump(from, images), () => target.reserve(there, want)),
  );
  checkMounts(home, job, spec.mounts, record);
  // Files without a name come beside the memory.
  if (record.bytes > want.imageBytes) await go('widen', target.reserve(there, { ...want, imageBytes: record.bytes }));
  await go('send', source.send(from, images));
  const restored = target.restore(there, spec, token, record);
  // What the job watches on a disk that home has unmounted nobody can restore.
  const isFault = lostMounts(job, spec.mounts).length === 0;
  if ((await go('restore', isFault ? byTarget(job, move, restored) : restored)) === 'queued') {
    await go('unlock', source.unlock(from, generation));
    await go('lock', byTarget(job, move, target.prepared(there)));
  }
  return { dump: record, mounts: spec.mounts };
}

/** How long it is taken for granted that a job needs a disk home has unmounted: to see it takes a whole dump. */
const KEPT_MS = 600_000;

/** @throws PlumpError PLUMP_REFUSED when the job uses a disk that home has unmounted: nobody else can have that */
function checkMounts(home: HomeContext, job: Job, mounts: readonly HomeMount[], { tasks }: DumpRecord): void {
  const held = tasks.flatMap(({ files }) => files);
  const lost = lostMounts(job, mounts);
  const used = lost.find(({ path }) => held.some((file) => file === path || file.startsWith(`${path}/`)));
  if (used === undefined) return;
  const text = `it uses ${textOf(used.path)}, which home has unmounted`;
  home.kept.set(job, { text, untilMs: home.clock.now() + KEPT_MS });
  throw new PlumpError('PLUMP_REFUSED', text);
}

/** What the job has where it is, and would not have after this move. */
function lostMounts({ spec }: Job, mounts: readonly HomeMount[]): readonly HomeMount[] {
  return spec.mounts.filter((one, index) => isServed(one) && !isServed(mounts[index] ?? one));
}

/** What the job uses at this moment: what was last seen of it may be nothing yet, and more images than announced are refused. */
async function wantOf(home: HomeContext, job: Job, { token }: Move): Promise<Reservation> {
  const { spec, host, wish, id, generation } = job;
  const views = await home.host(host).list();
  const seen = views.find(({ ref }) => ref.id === id && ref.generation === generation);
  const memoryBytes = Math.max(seen?.memoryBytes ?? 0, wish.memoryBytes);
  const imageBytes = imageCapacity(seen?.imageBytes ?? 0);
  const address = addressOf(job);
  const own = address === undefined ? {} : { address, ...(spec.ownResolver === true && { ownResolver: true }) };
  const cpu = { cpuFlags: cpuNeedOf(job, home.members()).cpuFlags, ...(wish.cpuBaseline && { cpuBaseline: true }) };
  return { token, uid: spec.user.uid, memoryBytes, imageBytes, ...cpu, source: host, ...own };
}

/** The world goes on during a move: its deputy may be killed, its host given up. */
function checkWanted(job: Job, move: Move): void {
  if (job.end !== undefined)
    throw new PlumpError('PLUMP_STOPPED', `the job ended: ${job.end.text || 'its deputy is gone'}`);
  if (job.move !== move) throw new PlumpError('PLUMP_STOPPED', 'the migration was aborted');
}

/**
 * Step 11. The source's copy is owed from here on, in the same stroke. A decision that cannot be written down is none.
 */
async function commit(home: HomeContext, job: Job, move: Move, mounts: readonly HomeMount[]): Promise<void> {
  const before = { ...job };
  Object.assign(job, cpuNeedAfterMove(job, move.to, home.members()));
  markStale(job, { member: job.host, generation: job.generation, runs: false });
  job.host = move.to;
  job.generation = move.generation;
  job.token = move.token;
  job.local = false;
  job.spec = { ...job.spec, mounts };
  job.moves++;
  job.usedMs += home.seen(job)?.cpuMs ?? 0;
  job.move = { ...move, phase: 'decided' };
  try {
    await home.table.save(job, { durable: true });
  } catch (error) {
    if (job.end === undefined) Object.assign(job, before);
    throw error;
  }
}

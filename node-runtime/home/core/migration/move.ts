// Coordinates one migration up to its commit point. See "Steps" in docs/migration-protocol.md.
import { textOf } from '../../../base/byte-text.ts';
import { messageOf, PlumpError } from '../../../base/errors.ts';
import type { DumpRecord, ImageTarget, Reservation } from '../../../model/guest.ts';
import type { HomeMount, JobSpec } from '../../../model/job-spec.ts';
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
import { precopy } from './precopy.ts';
import type { Steps } from './steps.ts';

/** How a migration is carried out. */
export interface MoveOptions {
  /** Records the steps as they happen. */
  readonly steps: Steps;
  /** The reservation that the target's balancer has made for the job, if any. */
  readonly reservationId: number | undefined;
  /** Whether the source must be free as early as possible, which ends the pre-copy. */
  readonly isUrgent: () => boolean;
}

/**
 * Migrates a running job, and resolves when it runs on the target. Any failure before {@link commit} leads to
 * {@link abortMove}, and the job continues on the source. Nothing is undone after the commit.
 * @throws PlumpError that says why the job stayed, or how it ended
 */
export async function moveJob(home: HomeContext, job: Job, to: string, options: MoveOptions): Promise<MoveReport> {
  const startedAt = home.clock.now();
  const from = home.liveness.name(job.host);
  const { steps } = options;
  const move = await begin(home, job, to);
  let record: DumpRecord;
  try {
    const prepared = await prepare(home, job, move, options);
    record = await transfer(home, job, move, { ...prepared, steps });
    await steps.time('decide', commit(home, job, move, prepared.spec.mounts));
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
    to: home.liveness.name(to),
    bytes,
    frozenMs,
    stillMs: steps.between('hold', 'connect'),
    totalMs: home.clock.now() - startedAt,
    steps: steps.done,
  };
}

/** A migration failure that the target caused. */
export class TargetError extends PlumpError {}

/** Attributes the failure of a step to the target, unless the job has ended or the migration was already aborted. */
async function blameTarget<T>(job: Job, move: Move, step: Promise<T>): Promise<T> {
  try {
    return await step;
  } catch (error) {
    checkActive(job, move);
    const code = error instanceof PlumpError ? error.code : 'PLUMP_SYSTEM';
    throw new TargetError(code, messageOf(error), { cause: error });
  }
}

/** The `begin` step: assigns the generation and token, and writes the open migration to the journal. */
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

/** What the steps before the freeze leave for those after it. */
interface Prepared {
  readonly spec: JobSpec;
  readonly images: ImageTarget;
  /** The `widen` step: makes the target reserve `capacity`, unless images of this size already fit. */
  readonly widen: (imageBytes: number, capacity: number) => Promise<void>;
}

function stepRunner(job: Job, move: Move, steps: Steps) {
  return <T>(name: string, step: Promise<T>) => steps.time(name, step).then((value) => (checkActive(job, move), value));
}

/** The steps from `clear` to `precopy`, during which the job runs undisturbed. */
async function prepare(home: HomeContext, job: Job, move: Move, options: MoveOptions): Promise<Prepared> {
  const { steps, reservationId, isUrgent } = options;
  const { to, generation, token } = move;
  const target = home.host(to);
  const targetRef = refOf(home.self, job, generation);
  const runStep = stepRunner(job, move, steps);

  await runStep('clear', untilCleared(home, job, to));
  const spec = await runStep('grant', specFor(home, job, to));
  let want = {
    ...(await runStep('look', reservationFor(home, job, move))),
    ...(reservationId === undefined ? {} : { room: reservationId }),
  };
  const widen = async (imageBytes: number, capacity: number) => {
    if (imageBytes <= want.imageBytes) return;
    await runStep('widen', target.reserve(targetRef, { ...want, imageBytes: capacity }));
    want = { ...want, imageBytes: capacity };
  };
  await runStep('reserve', blameTarget(job, move, target.reserve(targetRef, want)));
  await runStep('prepare', blameTarget(job, move, target.prepare(targetRef, spec)));
  const images = { overlay: to, generation, token };
  const [source, sourceRef] = [home.host(job.host), currentRef(home.self, job)];
  const linked = await runStep('link', source.link(sourceRef, images));
  const round = (rounds: number) => runStep('precopy', source.precopy(sourceRef, { ...images, rounds }));
  // The reservation is widened when the job has used half of its allowance for growth.
  const fit = (bytes: number) => widen((bytes + imageCapacity(bytes)) / 2, imageCapacity(bytes));
  return { spec, widen, images: { ...images, rounds: await precopy(linked, { round, fit, isUrgent }) } };
}

/** The steps from `hold` to `lock`. Afterwards the source and the target each have a complete, stopped copy. */
async function transfer(
  home: HomeContext,
  job: Job,
  move: Move,
  { spec, images, widen, steps }: Prepared & { readonly steps: Steps },
): Promise<DumpRecord> {
  const { to, generation, token } = move;
  const source = home.host(job.host);
  const target = home.host(to);
  const sourceRef = currentRef(home.self, job);
  const targetRef = refOf(home.self, job, generation);
  const runStep = stepRunner(job, move, steps);

  await runStep('hold', home.relay.wait(job));
  await runStep('quiet', source.quiet(sourceRef, generation));
  const record = await runStep('dump', source.dump(sourceRef, images));
  checkMounts(home, job, spec.mounts, record);
  // The images can exceed the estimate, because they also contain deleted files that are still open.
  await widen(record.bytes, record.bytes);
  await runStep('send', source.send(sourceRef, images));
  const restored = target.restore(targetRef, spec, token, record);
  // The target is not to blame if restore fails because the job watches a disk that home has unmounted.
  const isTargetLiable = lostMounts(job, spec.mounts).length === 0;
  if ((await runStep('restore', isTargetLiable ? blameTarget(job, move, restored) : restored)) === 'queued') {
    await runStep('unlock', source.unlock(sourceRef, generation));
    await runStep('lock', blameTarget(job, move, target.prepared(targetRef)));
  }
  return record;
}

/** How long a job is assumed to keep using an unmounted disk. Checking again costs a whole dump. */
const PIN_MS = 600_000;

/** @throws PlumpError PLUMP_REFUSED if the job uses a disk that home has unmounted and cannot export */
function checkMounts(home: HomeContext, job: Job, mounts: readonly HomeMount[], { tasks }: DumpRecord): void {
  const openFiles = tasks.flatMap(({ files }) => files);
  const lost = lostMounts(job, mounts);
  const used = lost.find(({ path }) => openFiles.some((file) => file === path || file.startsWith(`${path}/`)));
  if (used === undefined) return;
  const text = `it uses ${textOf(used.path)}, which home has unmounted`;
  home.temporaryPins.set(job, { text, untilMs: home.clock.now() + PIN_MS });
  throw new PlumpError('PLUMP_REFUSED', text);
}

/** The mounts that the job has on the source but would not have on the target. */
function lostMounts({ spec }: Job, mounts: readonly HomeMount[]): readonly HomeMount[] {
  return spec.mounts.filter((mount, index) => isServed(mount) && !isServed(mounts[index] ?? mount));
}

/** The `look` step. It asks the source, because a new job has no cached report and the target refuses excess images. */
async function reservationFor(home: HomeContext, job: Job, { token }: Move): Promise<Reservation> {
  const { spec, host, wish, id, generation } = job;
  const views = await home.host(host).list();
  const seen = views.find(({ ref }) => ref.id === id && ref.generation === generation);
  const memoryBytes = Math.max(seen?.memoryBytes ?? 0, wish.memoryBytes);
  const imageBytes = imageCapacity(seen?.imageBytes ?? 0);
  const address = addressOf(job);
  const own = address === undefined ? {} : { address, ...(spec.ownResolver === true && { ownResolver: true }) };
  const cpu = { cpuFlags: cpuNeedOf(job, home.members()).cpuFlags, ...(wish.cpuBaseline && { cpuBaseline: true }) };
  const mfs = seen?.usesMfs === true && { usesMfs: true };
  return { token, uid: spec.user.uid, memoryBytes, imageBytes, ...cpu, source: host, ...own, ...mfs };
}

/** Throws if the job has ended during the migration, for example because its deputy was killed or its host was lost. */
function checkActive(job: Job, move: Move): void {
  if (job.end !== undefined)
    throw new PlumpError('PLUMP_STOPPED', `the job ended: ${job.end.text || 'its deputy is gone'}`);
  if (job.move !== move) throw new PlumpError('PLUMP_STOPPED', 'the migration was aborted');
}

/**
 * The `decide` step, which is the commit point. One durable journal write makes the target the owner and marks the
 * source's copy stale. If the write fails, the migration aborts.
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

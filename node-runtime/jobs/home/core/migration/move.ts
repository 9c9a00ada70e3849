// Coordinates one migration up to its commit point. See "Steps" in docs/internals/migration.md.
import { textOf } from '../../../../common/base/byte-text.ts';
import { messageOf, PlumpError } from '../../../../common/base/errors.ts';
import type { DumpRecord, ImageTarget, Reservation } from '../../../../common/model/job/guest.ts';
import type { HomeMount, JobSpec } from '../../../../common/model/job/job-spec.ts';
import type { MoveReport } from '../../../../common/model/job/job.ts';
import { obstaclesOf, Refusal } from '../../../../common/model/obstacles/refusal.ts';
import { obstacle } from '../../../../common/model/obstacles/obstacle.ts';
import type { Uses } from '../home-parts.ts';
import { currentCopyIn } from '../hosts/host-reports.ts';
import { isServed } from '../../../job/core/home-mounts.ts';
import { addressOf, currentRef, type Job, refOf } from '../../../job/core/job.ts';
import { endOf, type Move } from '../../../job/core/job-state.ts';
import { adaptationFor, cpuNeedAfterMove, cpuNeedOf } from '../job-cpu.ts';
import { type SpecDeps, specFor } from '../hosts/host-spec.ts';
import { abortMove } from './abort.ts';
import { type FinishDeps, finishMove } from './finish.ts';
import { imageCapacity } from '../transfer/image-capacity.ts';
import { precopy } from '../transfer/precopy.ts';
import type { Steps } from '../transfer/steps.ts';

export type MoveDeps = FinishDeps & SpecDeps & Uses<'members' | 'reports'>;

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
export async function moveJob(home: MoveDeps, job: Job, to: string, options: MoveOptions): Promise<MoveReport> {
  const startedAt = home.clock.now();
  const from = home.liveness.name(job.host);
  const { steps } = options;
  const move = await home.life.beginMove(job, to);
  let record: DumpRecord;
  try {
    const prepared = await prepare(home, job, move, options);
    record = await transfer(home, job, move, { ...prepared, steps });
    await steps.time('decide', commit(home, job, move, prepared.spec.mounts));
  } catch (error) {
    await abortMove(home, job);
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
export class TargetError extends Refusal {}

/** Attributes the failure of a step to the target, unless the job has ended. */
async function blameTarget<T>(job: Job, step: Promise<T>): Promise<T> {
  try {
    return await step;
  } catch (error) {
    checkActive(job);
    const code = error instanceof PlumpError ? error.code : 'PLUMP_SYSTEM';
    throw new TargetError(obstaclesOf(error), { code, message: messageOf(error), cause: error });
  }
}

/** What the steps before the freeze leave for those after it. */
interface Prepared {
  readonly spec: JobSpec;
  readonly images: ImageTarget;
  /** The `widen` step: makes the target reserve `capacity`, unless images of this size already fit. */
  readonly widen: (imageBytes: number, capacity: number) => Promise<void>;
}

function stepRunner(job: Job, steps: Steps) {
  return <T>(name: string, step: Promise<T>) => steps.time(name, step).then((value) => (checkActive(job), value));
}

/** The steps from `clear` to `precopy`, during which the job runs undisturbed. */
async function prepare(home: MoveDeps, job: Job, move: Move, options: MoveOptions): Promise<Prepared> {
  const { steps, reservationId, isUrgent } = options;
  const { to, generation, token } = move;
  const target = home.host(to);
  const targetRef = refOf(home.self, job, generation);
  const runStep = stepRunner(job, steps);

  await runStep('clear', home.staleCopies.untilCleared(job, to));
  if (!home.members().some(({ overlay }) => overlay === to))
    throw new PlumpError('PLUMP_REFUSED', 'the target is no member any more');
  const adapt = adaptationFor(job, to, home.members());
  const spec = await runStep('grant', specFor(home, job, to));
  let want = {
    ...(await runStep('look', reservationFor(home, job, move, adapt?.missing ?? []))),
    ...(reservationId === undefined ? {} : { reservationId }),
  };
  const widen = async (imageBytes: number, capacity: number) => {
    if (imageBytes <= want.imageBytes) return;
    await runStep('widen', target.reserve(targetRef, { ...want, imageBytes: capacity }));
    want = { ...want, imageBytes: capacity };
  };
  await runStep('reserve', blameTarget(job, target.reserve(targetRef, want)));
  const [source, sourceRef] = [home.host(job.host), currentRef(home.self, job)];
  const prepareTarget = async () => {
    const libraries = isUrgent() ? [] : await source.libraries(sourceRef);
    checkActive(job);
    await blameTarget(job, target.prepare(targetRef, spec, libraries));
  };
  await runStep('prepare', prepareTarget());
  const images = { overlay: to, generation, token };
  const linked = await runStep('link', source.link(sourceRef, images));
  const round = (rounds: number) => runStep('precopy', source.precopy(sourceRef, { ...images, rounds }));
  // The reservation is widened when the job has used half of its allowance for growth.
  const fit = (bytes: number) => widen((bytes + imageCapacity(bytes)) / 2, imageCapacity(bytes));
  const rounds = await precopy(linked, { round, fit, isUrgent });
  return { spec, widen, images: { ...images, rounds, ...(adapt && { adapt }) } };
}

/** The steps from `hold` to `restore`. Afterwards the source and the target each have a complete, stopped copy. */
async function transfer(
  home: MoveDeps,
  job: Job,
  move: Move,
  { spec, images, widen, steps }: Prepared & { readonly steps: Steps },
): Promise<DumpRecord> {
  const { to, generation, token } = move;
  const source = home.host(job.host);
  const target = home.host(to);
  const sourceRef = currentRef(home.self, job);
  const targetRef = refOf(home.self, job, generation);
  const runStep = stepRunner(job, steps);

  await runStep('hold', home.relay.wait(job));
  await runStep('quiet', source.quiet(sourceRef, generation));
  const record = await runStep('dump', source.dump(sourceRef, images));
  checkMounts(job, spec.mounts, record);
  // The images can exceed the estimate, because they also contain deleted files that are still open.
  await widen(record.bytes, record.bytes);
  await runStep('send', source.send(sourceRef, images));
  const restored = target.restore(targetRef, spec, token, record);
  // The target is not to blame if restore fails because the job watches a disk that home has unmounted.
  const isTargetLiable = lostMounts(job, spec.mounts).length === 0;
  await runStep('restore', isTargetLiable ? blameTarget(job, restored) : restored);
  return record;
}

/** @throws Refusal if the job uses a disk that home has unmounted and cannot export */
function checkMounts(job: Job, mounts: readonly HomeMount[], { tasks }: DumpRecord): void {
  const openFiles = tasks.flatMap(({ files }) => files);
  const lost = lostMounts(job, mounts);
  const used = lost.find(({ path }) => openFiles.some((file) => file === path || file.startsWith(`${path}/`)));
  if (used !== undefined) throw new Refusal([obstacle('unmounted-disk', { path: textOf(used.path) })]);
}

/** The mounts that the job has on the source but would not have on the target. */
function lostMounts({ spec }: Job, mounts: readonly HomeMount[]): readonly HomeMount[] {
  return spec.mounts.filter((mount, index) => isServed(mount) && !isServed(mounts[index] ?? mount));
}

/** The `look` step. It asks the source, because a new job has no cached report and the target refuses excess images. */
async function reservationFor(
  home: MoveDeps,
  job: Job,
  { token }: Move,
  waived: readonly string[],
): Promise<Reservation> {
  const { spec, host, options } = job;
  const seen = currentCopyIn(await home.host(host).list(), job);
  const memoryBytes = Math.max(seen?.memoryBytes ?? 0, options.memoryBytes);
  const imageBytes = imageCapacity(seen?.imageBytes ?? 0);
  const address = addressOf(job);
  const own = address === undefined ? {} : { address, ...(spec.ownResolver === true && { ownResolver: true }) };
  const cpuFlags = cpuNeedOf(job).cpuFlags.filter((flag) => !waived.includes(flag));
  const mfs = seen?.usesMfs === true && { usesMfs: true };
  return { token, uid: spec.user.uid, memoryBytes, imageBytes, cpuFlags, source: host, ...own, ...mfs };
}

/** Throws if the job has ended during the migration, for example because its deputy was killed or its host was lost. */
function checkActive(job: Job): void {
  const end = endOf(job);
  if (end !== undefined) throw new PlumpError('PLUMP_STOPPED', `the job ended: ${end.text || 'its deputy is gone'}`);
}

/** The `decide` step, which is the commit point. If its journal write fails, the migration aborts. */
async function commit(home: MoveDeps, job: Job, { to }: Move, mounts: readonly HomeMount[]): Promise<void> {
  checkActive(job);
  const need = cpuNeedAfterMove(job, to, home.members());
  await home.life.commitMove(job, { ...need, spec: { ...job.spec, mounts } });
}

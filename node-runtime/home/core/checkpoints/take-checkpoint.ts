// Takes one checkpoint. The host does the steps of a migration to home's disk, and is then resumed as after an abort.
// See "Checkpoints" in docs/internals/migration.md.
import { PlumpError } from '../../../base/errors.ts';
import { settleBoth } from '../../../base/settle-both.ts';
import { currentRef, type Job, refOf, STOPPED_STATUS } from '../../../job/core/job.ts';
import type { CheckpointReport } from '../../../model/checkpoint.ts';
import type { ImageTarget } from '../../../model/guest.ts';
import type { Uses } from '../home-parts.ts';
import { cpuMsOf, currentCopyIn } from '../host-reports.ts';
import { adaptationFor, cpuNeedOf } from '../job-cpu.ts';
import { type ResumeDeps, resumeOnHost } from '../transfer/resume-on-host.ts';
import { precopy } from '../transfer/precopy.ts';
import { Steps } from '../transfer/steps.ts';
import { type Checkpoint, checkpointIdOf, type CheckpointStore, type Intake } from './checkpoint-store.ts';
import { saveFiles } from './saved-files.ts';
import { endOf } from '../../../job/core/job-state.ts';
import { cpuKind } from '../../../model/cpu-rules.ts';

/** Each incremental checkpoint adds files. Above these limits the next one sends all memory, and replaces them. */
const MAX_FILES = 256;
const MAX_SIZE_TO_MEMORY = 1.5;

export type TakeDeps = ResumeDeps & Uses<'newToken' | 'members' | 'files' | 'reports'>;

export interface TakeOptions {
  /** The job ends at the checkpoint instead of running on. */
  readonly stops: boolean;
  /** Whether the job's host is waiting to be rid of it, which matters more than the checkpoint. */
  isUrgent(): boolean;
  /** Called when no more images travel. */
  onSent(): void;
}

/** @throws PlumpError that says why there is no new checkpoint. The job then runs on, and its older one is whole. */
export async function takeCheckpoint(
  home: TakeDeps,
  store: CheckpointStore,
  job: Job,
  options: TakeOptions,
): Promise<CheckpointReport> {
  const startedAt = home.clock.now();
  const id = checkpointIdOf(job);
  const { memoryBytes, base } = await look(home, store, job);
  checkAlive(job);
  const to = {
    overlay: home.self,
    generation: home.life.nextGeneration(job),
    token: home.newToken(),
    checkpoint: base,
  };
  const ref = refOf(home.self, job, to.generation);
  const isIncremental = base.base !== undefined;
  await using intake = store.open({
    id,
    uid: job.spec.user.uid,
    ref,
    sender: job.host,
    token: to.token,
    isIncremental,
  });
  const steps = new Steps(home.clock);
  const resume = () => steps.time('resume', resumeOnHost(home, job));
  let checkpoint: Checkpoint;
  try {
    await home.life.beginSave(job, to.generation);
    checkpoint = { id, memoryBytes, ...(await transfer(home, job, to, { steps, ...options }).finally(options.onSent)) };
    if (options.stops) await commit(intake, job, checkpoint);
  } catch (error) {
    options.onSent();
    await resume();
    throw error;
  }
  const text = `the job was stopped: 'plumpos resume ${id}' continues it`;
  if (options.stops) await steps.time('resume', home.ending.end(job, { status: STOPPED_STATUS, text }));
  else await settleBoth(commit(intake, job, checkpoint), resume());
  return {
    id,
    pid: job.deputy.pid,
    bytes: store.get(id)?.bytes ?? 0,
    writtenBytes: intake.receivedBytes,
    stillMs: steps.between('hold', 'resume'),
    totalMs: home.clock.now() - startedAt,
    stopped: options.stops,
  };
}

/** Asks the host for the job's size, and decides whether the new checkpoint may build on the stored one. */
async function look(home: TakeDeps, store: CheckpointStore, job: Job) {
  const seen = currentCopyIn(await home.host(job.host).list(), job);
  const { checkpoint, files = 0, bytes = 0 } = store.get(checkpointIdOf(job)) ?? {};
  const isCompact = files < MAX_FILES && bytes <= MAX_SIZE_TO_MEMORY * (seen?.imageBytes ?? 0);
  const base: NonNullable<ImageTarget['checkpoint']> = checkpoint && isCompact ? { base: checkpoint.token } : {};
  return { memoryBytes: seen?.memoryBytes ?? 0, base };
}

/** The steps from `link` to `send`. Afterwards home has all images, and the job is stopped. */
async function transfer(
  home: TakeDeps,
  job: Job,
  to: ImageTarget,
  { steps, isUrgent }: Pick<TakeOptions, 'isUrgent'> & { readonly steps: Steps },
): Promise<Omit<Checkpoint, 'id' | 'memoryBytes'>> {
  const [host, ref] = [home.host(job.host), currentRef(home.self, job)];
  const runStep = <T>(name: string, step: () => Promise<T>) => (checkAlive(job), steps.time(name, step()));
  const linked = await runStep('link', () => host.link(ref, to));
  const round = (rounds: number) => runStep('precopy', () => host.precopy(ref, { ...to, rounds }));
  const images = { ...to, rounds: await precopy(linked, { round, fit: () => Promise.resolve(), isUrgent }) };
  if (isUrgent()) throw new PlumpError('PLUMP_BUSY', 'the job must leave its host first');
  await runStep('hold', () => home.relay.wait(job));
  await runStep('quiet', () => host.quiet(ref, to.generation));
  // Home may be the only member that is left when the checkpoint is needed.
  const adapt = adaptationFor(job, home.self, home.members());
  const {
    files = [],
    isAdapted,
    ...dump
  } = await runStep('dump', () => host.dump(ref, { ...images, ...(adapt && { adapt }) }));
  const fitting = home.members().filter(({ overlay, self }) => overlay === job.host || (self && isAdapted === true));
  const takenAt = home.clock.wall();
  const sent = runStep('send', () => host.send(ref, images));
  const [, saved] = await settleBoth(sent, home.files ? saveFiles(home.files, job, files) : Promise.resolve({}));
  const usedMs = cpuMsOf(job, home.reports);
  const { id, spec, options } = job;
  const attempt = { job: id, generation: to.generation, token: to.token };
  return {
    ...attempt,
    takenAt,
    spec,
    options,
    ...cpuNeedOf(job, home.members()),
    fitsCpus: fitting.map(cpuKind),
    usedMs,
    dump,
    ...saved,
  };
}

/** A job that has ended may be resumed from the stored checkpoint already, so that one must stay. */
async function commit(intake: Intake, job: Job, checkpoint: Checkpoint): Promise<void> {
  checkAlive(job);
  await intake.commit(checkpoint);
}

function checkAlive(job: Job): void {
  const end = endOf(job);
  if (end !== undefined) throw new PlumpError('PLUMP_STOPPED', `the job ended${end.text && `: ${end.text}`}`);
}

// Takes one checkpoint. The host does the steps of a migration to home's disk, and is then resumed as after an abort.
// See docs/internals/checkpoints.md.
import { PlumpError } from '../../../../common/base/errors.ts';
import { settleBoth } from '../../../../common/base/settle-both.ts';
import { currentRef, type Job, refOf, STOPPED_STATUS } from '../../../job/core/job.ts';
import type { CheckpointReport } from '../../../../common/model/job/checkpoint.ts';
import type { ImageTarget } from '../../../../common/model/job/guest.ts';
import type { Uses } from '../home-parts.ts';
import { currentCopyIn } from '../hosts/host-reports.ts';
import { adaptationFor, cpuNeedOf } from '../job-cpu.ts';
import { type ResumeDeps, resumeOnHost } from '../transfer/resume-on-host.ts';
import { precopy } from '../transfer/precopy.ts';
import { Steps } from '../transfer/steps.ts';
import {
  type Checkpoint,
  checkpointIdOf,
  type CheckpointStore,
  type Intake,
  reliesOnPrevious,
} from './checkpoint-store.ts';
import { saveFiles } from './saved-files.ts';
import { type TrialDeps, type TrialReport, trialRestore } from './trial-restore.ts';
import { endOf, hasEnded } from '../../../job/core/job-state.ts';
import { usageToResume } from '../../../job/core/job-usage.ts';
import { cpuKind } from '../../../../common/model/cpu/cpu-rules.ts';
import { placedFiles } from '../confined-jobs.ts';

/** Each incremental checkpoint adds files. Above these limits the next one sends all memory, and replaces them. */
const MAX_FILES = 256;
const MAX_SIZE_TO_MEMORY = 1.5;

export type TakeDeps = ResumeDeps & TrialDeps & Uses<'newToken' | 'confinements' | 'notes'>;

export interface TakeOptions {
  /** The job ends at the checkpoint instead of running on, unless the trial restore fails. */
  readonly stops: boolean;
  /** Whether the job's host is waiting to be rid of it, which matters more than the checkpoint. */
  isUrgent(): boolean;
  /** Called when no more images travel. */
  onSent(): void;
}

/** A stored checkpoint, and the report on it. */
export interface Taken {
  readonly checkpoint: Checkpoint;
  readonly report: CheckpointReport;
}

/** @throws PlumpError that says why there is no new checkpoint. The job then runs on, and its older one is whole. */
export async function takeCheckpoint(
  home: TakeDeps,
  store: CheckpointStore,
  job: Job,
  options: TakeOptions,
): Promise<Taken> {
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
  let trial: TrialReport | undefined;
  try {
    await home.life.beginSave(job, to.generation);
    checkpoint = { id, memoryBytes, ...(await transfer(home, job, to, { steps, ...options })) };
    if (options.stops) trial = await commitAndTest(home, store, job, { intake, checkpoint });
  } catch (error) {
    options.onSent();
    await resume();
    throw error;
  }
  options.onSent();
  if (trial !== undefined) await steps.time('resume', stop(home, job, id, trial));
  else await settleBoth(commit(intake, job, checkpoint), resume());
  const sizes = { bytes: store.get(id)?.bytes ?? 0, writtenBytes: intake.receivedBytes };
  const times = { stillMs: steps.between('hold', 'resume'), totalMs: home.clock.now() - startedAt };
  return { checkpoint, report: { id, pid: job.deputy.pid, ...sizes, ...times, stopped: options.stops, ...trial } };
}

/**
 * The commit comes first, so that the checkpoint is there if the host fails during the trial.
 * @throws PlumpError PLUMP_REFUSED if the trial fails. The older checkpoint is then the newest again.
 */
async function commitAndTest(
  home: TakeDeps,
  store: CheckpointStore,
  job: Job,
  { intake, checkpoint }: { readonly intake: Intake; readonly checkpoint: Checkpoint },
): Promise<TrialReport> {
  await commit(intake, job, checkpoint);
  const outcome = await trialRestore(home, job, checkpoint);
  checkAlive(job);
  if ('failure' in outcome) {
    await store.drop(checkpoint);
    throw new PlumpError('PLUMP_REFUSED', `the job was not stopped, because ${outcome.failure}`);
  }
  // A resume that fails now has a cause that the user can remove, and must not go back to an earlier state.
  const previous = store.get(checkpoint.id)?.previous;
  if (outcome.tested && previous !== undefined) await store.drop(previous.checkpoint);
  checkAlive(job);
  return outcome;
}

function stop(home: TakeDeps, job: Job, id: string, { tested }: TrialReport): Promise<void> {
  const text = `the job was stopped: 'plumpos resume ${id}' continues it${tested ? '' : ' from an untested checkpoint'}`;
  return home.ending.end(job, { status: STOPPED_STATUS, text });
}

/** Asks the host for the job's size, and decides whether the new checkpoint may build on the stored one. */
async function look(home: TakeDeps, store: CheckpointStore, job: Job) {
  const seen = currentCopyIn(await home.host(job.host).list(), job);
  const stored = store.get(checkpointIdOf(job));
  // The commit keeps only one older checkpoint, and that must be the sound one.
  if (stored?.checkpoint && reliesOnPrevious(stored) && !hasEnded(job)) await store.drop(stored.checkpoint);
  const { checkpoint, files = 0, bytes = 0 } = store.get(checkpointIdOf(job)) ?? {};
  const isCompact = files < MAX_FILES && bytes <= MAX_SIZE_TO_MEMORY * (seen?.imageBytes ?? 0);
  const isBase = checkpoint !== undefined && checkpoint.trialFailure === undefined && isCompact;
  const base: NonNullable<ImageTarget['checkpoint']> = isBase ? { base: checkpoint.token } : {};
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
  const save = async () => (home.files ? await saveFiles(home.files, job, placedFiles(home, job, files)) : {});
  const beginLog = async () => await home.undo?.begin(job.spec.user, checkpointIdOf(job), job.id);
  const [, [saved, log]] = await settleBoth(sent, settleBoth(save(), beginLog()));
  const { id, spec, options, usedMs } = job;
  const attempt = { job: id, generation: to.generation, token: to.token };
  return {
    ...attempt,
    takenAt,
    spec,
    options,
    ...cpuNeedOf(job),
    fitsCpus: fitting.map(cpuKind),
    usedMs,
    usage: usageToResume(job, takenAt),
    dump,
    ...saved,
    ...(log !== undefined && { undo: { files: log, output: log } }),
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

// Tests a stored checkpoint: a member restores it on an overlay of the job's files, and discards the copy unrun.
// See "Trial restores" in docs/internals/checkpoints.md.
import { messageOf, PlumpError } from '../../../../common/base/errors.ts';
import { textsOf } from '../../../../common/model/obstacles/obstacle.ts';
import { type Job, moveOf, refOf } from '../../../job/core/job.ts';
import { hasEnded } from '../../../job/core/job-state.ts';
import { maskObstacle } from '../start/constraints.ts';
import type { Uses } from '../home-parts.ts';
import { specFor } from '../hosts/host-spec.ts';
import { bestCandidates, type Candidate, placementObstacles } from '../start/placement.ts';
import type { Checkpoint } from './checkpoint-store.ts';
import {
  dumpOf,
  isKeptHome,
  needOf,
  reservationFor,
  type RestoreDeps,
  type RestoreFailure,
  unlessEnded,
} from './restore-job.ts';
import { changedFile } from './saved-files.ts';
import { checkUndo } from './undo.ts';
import type { UndoReport } from '../undo-logs.ts';

/** One failure may be the member's. After this many the checkpoint counts as unusable. */
const MAX_FAILED_RESTORES = 2;
/** The job may be frozen meanwhile, so a large cluster is not tried to its end. */
const MAX_MEMBERS = 5;

export type TrialDeps = RestoreDeps & Uses<'files' | 'undo'>;

/** A trial that has worked, or that no member could do. */
export type TrialReport = { readonly tested: true } | { readonly tested: false; readonly untestedBecause: string };

/** The job may run, migrate or end meanwhile. Returns a failure if the checkpoint is unusable. */
export async function trialRestore(
  home: TrialDeps,
  job: Job,
  checkpoint: Checkpoint,
): Promise<TrialReport | { readonly failure: string }> {
  const change = await lastingChange(home, job, checkpoint);
  if (change !== undefined && !hasEnded(job)) return { failure: `the new checkpoint cannot be resumed: ${change}` };
  const { members, reasons } = await membersFor(home, job, checkpoint);
  const failures: string[] = [];
  for (const member of members) {
    const failure = await trialOn(home, job, checkpoint, member);
    if (failure === undefined) return { tested: true };
    if (hasEnded(job)) return { tested: false, untestedBecause: 'the job has ended' };
    (failure.isRestore ? failures : reasons).push(failure.text);
    if (failures.length >= MAX_FAILED_RESTORES) break;
  }
  // A resume would undo that first, which a trial cannot.
  if (failures.length > 0 && (await hasMovedFiles(home, job, checkpoint)))
    return { tested: false, untestedBecause: 'the job has removed or renamed its files since' };
  if (failures.length > 0) return { failure: `the trial restore of the new checkpoint failed on ${failures[0]}` };
  return { tested: false, untestedBecause: reasons.slice(-MAX_MEMBERS).join('; ') || 'no member can take it' };
}

async function loggedFiles(
  home: TrialDeps,
  job: Job,
  checkpoint: Checkpoint,
): Promise<UndoReport['files'] | undefined> {
  // A log that is given up meanwhile can end its reader.
  return (await checkUndo(home, checkpoint, { user: job.spec.user, keepsOutput: true }).catch(() => undefined))?.files;
}

/** A checkpoint with an edited input is worth keeping. The job's own changes are in its log before they are visible. */
async function lastingChange(home: TrialDeps, job: Job, checkpoint: Checkpoint): Promise<string | undefined> {
  const check = async (undone?: UndoReport['files']) =>
    home.files && (await changedFile(home.files, checkpoint, { acceptsEdits: true, undone }));
  return (await check()) && (await check(await loggedFiles(home, job, checkpoint)));
}

async function hasMovedFiles(home: TrialDeps, job: Job, checkpoint: Checkpoint): Promise<boolean> {
  const change = home.files && (await changedFile(home.files, checkpoint, { acceptsEdits: true }));
  return change !== undefined && (await lastingChange(home, job, checkpoint)) === undefined;
}

/** Home comes first, because it has the images. `--on` does not count, since it only says where the program runs. */
async function membersFor(home: TrialDeps, job: Job, checkpoint: Checkpoint) {
  const need = needOf(job, checkpoint);
  const isKept = isKeptHome(home, job);
  const isAllowed = ({ self, overlay }: Candidate) =>
    self || overlay === job.host || (!isKept && maskObstacle(home, job, overlay) === undefined);
  const places = (await home.places()).filter(isAllowed);
  const best = bestCandidates(places, need, home.random, ({ self }) => !self);
  return {
    members: best.slice(0, MAX_MEMBERS).map(({ overlay }) => overlay),
    reasons: textsOf(places.flatMap((place) => placementObstacles(place, need))),
  };
}

function standInsOf({ files = [] }: Checkpoint): { path: string; mode: number }[] {
  return files.flatMap(({ path, mode, isCode, input }) =>
    !isCode && input === undefined && mode !== undefined ? { path, mode } : [],
  );
}

/** Returns undefined if the member has restored the checkpoint. */
async function trialOn(
  home: TrialDeps,
  job: Job,
  checkpoint: Checkpoint,
  member: string,
): Promise<RestoreFailure | undefined> {
  let isRestoring = false;
  const step = unlessEnded(job);
  try {
    await home.staleCopies.untilUserCleared(job, member);
    const { generation, token } = await home.life.beginTrial(job, member);
    const [host, ref] = [home.host(member), refOf(home.self, job, generation)];
    const trial = { isTrial: true, standIns: standInsOf(checkpoint) };
    await step(() => host.reserve(ref, { ...reservationFor(home, job, checkpoint, token), ...trial }));
    const spec = await step(() => specFor(home, job, member, checkpoint.cpuFlags));
    await step(() => host.prepare(ref, spec));
    await step(async () => home.checkpoints?.send(checkpoint, ref, { overlay: member, generation, token }));
    isRestoring = true;
    await step(() => host.restore(ref, spec, token, dumpOf(checkpoint)));
    return undefined;
  } catch (error) {
    home.stop.throwIfAborted();
    const code = error instanceof PlumpError ? error.code : undefined;
    const isRestore = isRestoring ? code !== 'PLUMP_UNREACHABLE' : code === 'PLUMP_INPUT';
    return { text: `${home.liveness.name(member)}: ${messageOf(error)}`, isRestore };
  } finally {
    home.life.endTrial(job);
    // A migration removes the stale copies itself, because it marks its source as one before the commit.
    if (moveOf(job) === undefined && !hasEnded(job)) await home.staleCopies.reap(job);
  }
}

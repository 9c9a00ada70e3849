// Restores a checkpoint on one member. The member does the target's steps of a migration, with home as the source.
import { messageOf, PlumpError } from '../../../base/errors.ts';
import { addressOf, currentRef, type Job } from '../../../job/core/job.ts';
import { UNKNOWN_LAYOUT } from '../../../model/cpu-compatibility.ts';
import type { Reservation } from '../../../model/guest.ts';
import { mayBeOn } from '../constraints.ts';
import type { HomeContext } from '../home-context.ts';
import { cpuNeedAfterMove } from '../job-cpu.ts';
import { imageCapacity } from '../migration/image-capacity.ts';
import { bestCandidates, type Candidate, placementBlockers } from '../placement.ts';
import { markStale } from '../stale-copies.ts';
import { routeToHost, specFor, untilCleared } from '../start.ts';
import type { Checkpoint } from './checkpoint-store.ts';

export interface RestoreFailure {
  readonly text: string;
  /** The member took the job and answered, but the images could not be sent or restored. */
  readonly isRestore?: boolean;
}

/**
 * The members to try in order, and why the others cannot take the job. Home is the last resort of a lost job, as it is
 * for a job whose host shuts down.
 */
export async function targetsFor(home: HomeContext, job: Job, checkpoint: Checkpoint) {
  const { cpuFlags, xsave = UNKNOWN_LAYOUT, dump } = checkpoint;
  const need = { memoryBytes: memoryOf(job, checkpoint) + dump.bytes, cpuFlags, xsave, moves: true };
  const places = await home.places();
  const isKept = home.settings().stayHome && typeof job.wish.where !== 'object';
  const isAllowed = ({ overlay, self }: Candidate) => (isKept ? self : mayBeOn(home, job, overlay));
  const fallback = places.filter((place) => place.self && !isAllowed(place) && job.lostBecause !== undefined);
  const groups = [places.filter(isAllowed), fallback];
  return {
    targets: groups.flatMap((group) => bestCandidates(group, need, home.random).map(({ overlay }) => overlay)),
    reasons: groups.flat().flatMap((place) => placementBlockers(place, need)),
  };
}

/** Returns undefined once the job runs on the member. After a failure the job has no host again. */
export async function restoreOn(
  home: HomeContext,
  job: Job,
  checkpoint: Checkpoint,
  member: string,
): Promise<RestoreFailure | undefined> {
  let reached: 'nothing' | 'images' | 'go' = 'nothing';
  const step = <T>(work: () => Promise<T>) =>
    job.end === undefined ? work() : Promise.reject(new PlumpError('PLUMP_STOPPED', 'the job has ended'));
  home.placing.add(job);
  try {
    await untilCleared(home, job, member);
    await step(() => choose(home, job, member));
    const [host, ref, { generation, token }] = [home.host(member), currentRef(home.self, job), job];
    await step(() => host.reserve(ref, reservationFor(home, job, checkpoint)));
    const spec = await step(() => specFor(home, job, member));
    await step(() => host.prepare(ref, spec));
    reached = 'images';
    await step(async () => home.checkpoints?.send(checkpoint.id, ref, { overlay: member, generation, token }));
    // Tasks that were stopped at the checkpoint run again: the signal that continued them since is not repeated.
    const dump = { ...checkpoint.dump, quiet: { ...checkpoint.dump.quiet, stopped: [] } };
    if ((await step(() => host.restore(ref, spec, token, dump))) === 'queued') await step(() => host.prepared(ref));
    await step(() => routeToHost(home, job));
    reached = 'go';
    await step(() => host.go(ref));
    const { cpuFlags, xsave = UNKNOWN_LAYOUT } = checkpoint;
    if (job.end === undefined) Object.assign(job, { cpuFlags, xsave, spec: { ...job.spec, mounts: spec.mounts } });
    Object.assign(job, cpuNeedAfterMove(job, member, home.members()));
    return undefined;
  } catch (error) {
    home.stop.throwIfAborted();
    if (job.end === undefined) abandonCopy(home, job, { runs: reached === 'go' });
    await home.table.update(job);
    const isSilent = error instanceof PlumpError && error.code === 'PLUMP_UNREACHABLE';
    return {
      text: `${home.liveness.name(member)}: ${messageOf(error)}`,
      isRestore: reached !== 'nothing' && !isSilent,
    };
  } finally {
    home.placing.delete(job);
  }
}

/** Marks the job's copy as stale, if it has one. The caller must save the job. */
export function abandonCopy(home: HomeContext, job: Job, { runs }: { readonly runs: boolean }): void {
  if (job.generation > 0) markStale(job, { member: job.host, generation: job.generation, runs });
  Object.assign(job, { host: home.self, generation: 0, local: true });
}

/** Even at home the copy uses NFS, because CRIU must not open the job's files as root. */
function choose(home: HomeContext, job: Job, member: string): Promise<void> {
  Object.assign(job, { host: member, generation: ++job.lastGeneration, token: home.newToken(), local: false });
  return home.table.save(job);
}

function memoryOf({ wish }: Job, { memoryBytes }: Checkpoint): number {
  return Math.max(memoryBytes, wish.memoryBytes);
}

function reservationFor({ self }: HomeContext, job: Job, checkpoint: Checkpoint): Reservation {
  const { spec, wish, token } = job;
  const address = addressOf(job);
  return {
    token,
    uid: spec.user.uid,
    memoryBytes: memoryOf(job, checkpoint),
    imageBytes: imageCapacity(checkpoint.dump.bytes),
    cpuFlags: checkpoint.cpuFlags,
    ...(wish.cpuBaseline && { cpuBaseline: true }),
    source: self,
    ...(address !== undefined && { address, ...(spec.ownResolver === true && { ownResolver: true }) }),
  };
}

// Restores a checkpoint on one member. The member does the target's steps of a migration, with home as the source.
import { messageOf, PlumpError } from '../../../../common/base/errors.ts';
import { addressOf, currentRef, type Job } from '../../../job/core/job.ts';
import { UNKNOWN_LAYOUT } from '../../../../common/model/cpu/cpu-compatibility.ts';
import type { DumpRecord, Reservation } from '../../../../common/model/job/guest.ts';
import { textsOf } from '../../../../common/model/obstacles/obstacle.ts';
import { withoutBarred } from '../batch/batch-bars.ts';
import { mayBeOn, unlikeCpuObstacles } from '../start/constraints.ts';
import type { Uses } from '../home-parts.ts';
import { type SpecDeps, specFor } from '../hosts/host-spec.ts';
import { routeToHost } from '../job-links.ts';
import { cpuNeedAfterMove } from '../job-cpu.ts';
import { imageCapacity } from '../transfer/image-capacity.ts';
import { bestCandidates, type Candidate, type Need, placementObstacles } from '../start/placement.ts';
import type { Checkpoint } from './checkpoint-store.ts';
import type { Undo } from './undo.ts';
import { hasEnded } from '../../../job/core/job-state.ts';

export type RestoreDeps = SpecDeps &
  Uses<'stop' | 'random' | 'kernel' | 'host' | 'members' | 'places' | 'settings' | 'checkpoints'> &
  Uses<'life' | 'liveness' | 'staleCopies' | 'hooks' | 'relay'>;

export interface RestoreFailure {
  readonly text: string;
  /** The member took the job and answered, but the images could not be sent or restored. */
  readonly isRestore?: boolean;
  /** The stored images cannot be read, or have a wrong checksum. */
  readonly isDamaged?: boolean;
  /** The files could not be prepared, which no other member changes. */
  readonly isFinal?: boolean;
}

/**
 * The members to try in order, and why the others cannot take the job. Home is the last resort of a lost job, as it is
 * for a job whose host shuts down.
 */
export async function targetsFor(home: RestoreDeps, job: Job, checkpoint: Checkpoint) {
  const need = needOf(job, checkpoint);
  const places = await home.places();
  const isKept = isKeptHome(home, job);
  const isAllowed = ({ overlay, self }: Candidate) => (isKept ? self : mayBeOn(home, job, overlay));
  const fallback = places.filter((place) => place.self && !isAllowed(place) && job.losses !== undefined);
  const groups = [places.filter(isAllowed), fallback];
  // A lost job is better continued on too few CPUs than not at all.
  const needs = [
    { ...need, cores: job.spec.cores },
    ...(job.losses === undefined || job.spec.cores === undefined ? [] : [need]),
  ];
  const best = new Set(needs.flatMap((each) => groups.flatMap((group) => bestCandidates(group, each, home.random))));
  const obstacles = groups.flat().flatMap((place) => placementObstacles(place, needs.at(-1) ?? need));
  return {
    targets: withoutBarred([...best], job).map(({ overlay }) => overlay),
    reasons: textsOf([...obstacles, ...unlikeCpuObstacles(home, job)]),
  };
}

/** Whether `lstay` keeps the job at home. It does not apply to a job that names its member. */
export function isKeptHome(home: RestoreDeps, job: Job): boolean {
  return home.settings().stayHome && typeof job.options.where !== 'object';
}

/** Returns a function that runs one step of a restore, or rejects if the job has ended. */
export function unlessEnded(job: Job): <T>(work: () => Promise<T>) => Promise<T> {
  return (work) => (hasEnded(job) ? Promise.reject(new PlumpError('PLUMP_STOPPED', 'the job has ended')) : work());
}

/** What a member must have to restore the checkpoint. */
export function needOf(job: Job, checkpoint: Checkpoint): Need {
  const { cpuFlags, xsave = UNKNOWN_LAYOUT, fitsCpus = [], dump } = checkpoint;
  return { memoryBytes: memoryOf(job, checkpoint) + dump.bytes, cpuFlags, xsave, fitsCpus, moves: true };
}

/** Returns undefined once the job runs on the member. After a failure the job has no host again. */
export async function restoreOn(
  home: RestoreDeps,
  job: Job,
  checkpoint: Checkpoint,
  member: string,
  undo: Pick<Undo, 'takeBack' | 'commit'>,
): Promise<RestoreFailure | undefined> {
  let reached: 'nothing' | 'images' | 'files' | 'go' = 'nothing';
  const step = unlessEnded(job);
  try {
    await home.staleCopies.untilCleared(job, member);
    const restoredPids = checkpoint.dump.tasks.map(({ pid }) => pid);
    await step(() => home.life.chooseHost(job, member, { isCleared: true, local: false, restoredPids }));
    const [host, ref, { generation, token }] = [home.host(member), currentRef(home.self, job), job];
    await step(() => host.reserve(ref, reservationFor(home, job, checkpoint, token)));
    const spec = await step(() => specFor(home, job, member, checkpoint.cpuFlags));
    await step(() => host.prepare(ref, spec));
    reached = 'images';
    await step(async () => home.checkpoints?.send(checkpoint, ref, { overlay: member, generation, token }));
    reached = 'files';
    await step(() => undo.takeBack());
    reached = 'images';
    await step(() => host.restore(ref, spec, token, dumpOf(checkpoint)));
    await step(() => routeToHost(home, job));
    await step(() => home.relay.expect(job));
    await step(() => undo.commit());
    reached = 'go';
    for (const hook of home.hooks) hook.restored?.(job);
    await step(() => host.go(ref));
    const { cpuFlags, xsave = UNKNOWN_LAYOUT } = checkpoint;
    if (!hasEnded(job)) job.spec = { ...job.spec, mounts: spec.mounts };
    home.life.reserved(job, cpuNeedAfterMove({ ...job, cpuFlags, xsave }, member, home.members()));
    return undefined;
  } catch (error) {
    home.stop.throwIfAborted();
    if (!hasEnded(job)) await home.life.dropHost(job, { runs: reached === 'go' });
    if (reached === 'files') return { text: messageOf(error), isFinal: true };
    const code = error instanceof PlumpError ? error.code : undefined;
    return {
      text: `${home.liveness.name(member)}: ${messageOf(error)}`,
      isRestore: reached !== 'nothing' && code !== 'PLUMP_UNREACHABLE',
      isDamaged: code === 'PLUMP_INPUT',
    };
  }
}

/** The record of the dump, as the `restore` step needs it. Its PID counter is left out, because the job has a new range. */
export function dumpOf({ dump: { nextPid: _nextPid, outsidePort: _port, ...dump } }: Checkpoint): DumpRecord {
  // Tasks that were stopped at the checkpoint run again: the signal that continued them since is not repeated.
  const quiet = { ...dump.quiet, stopped: [] };
  // No server holds the checkpoint's locks any more, so their tickets are void.
  return { ...dump, quiet, homeLocks: (dump.homeLocks ?? []).map((lock) => ({ ...lock, file: '' })) };
}

function memoryOf({ options }: Job, { memoryBytes }: Checkpoint): number {
  return Math.max(memoryBytes, options.memoryBytes);
}

export function reservationFor({ self }: RestoreDeps, job: Job, checkpoint: Checkpoint, token: string): Reservation {
  const { spec } = job;
  const address = addressOf(job);
  return {
    token,
    uid: spec.user.uid,
    memoryBytes: memoryOf(job, checkpoint),
    imageBytes: imageCapacity(checkpoint.dump.bytes),
    cpuFlags: checkpoint.fitsCpus === undefined ? checkpoint.cpuFlags : [],
    source: self,
    ...(address !== undefined && { address, ...(spec.ownResolver === true && { ownResolver: true }) }),
  };
}

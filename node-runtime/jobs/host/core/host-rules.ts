// A host's admission rules: memory, CPU features, and which jobs may run away from their home at all.
import { hostReserveMB } from '../../../common/model/member/memory-reserve.ts';
import { missingFeatures } from '../../../common/model/cpu/cpu-compatibility.ts';
import type { Reservation } from '../../../common/model/job/guest.ts';
import type { JobSpec } from '../../../common/model/job/job-spec.ts';
import { obstacle, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import { mayBeRealTime } from '../../job/core/job-limits.ts';

/** The facts about the host that decide a reservation. */
export interface HostState {
  /** The kernel's estimate of available memory. */
  readonly availableBytes: number;
  readonly totalBytes: number;
  readonly cpuFlags: readonly string[];
}

/** Memory that CRIU needs for a dump, including its metadata images. */
const CRIU_BYTES = 12 * 2 ** 20;

/**
 * Returns the reason to refuse a reservation, or undefined to accept it. A reservation of 0 bytes always fits.
 * @param promised bytes that are reserved for other guests and not used yet
 */
export function refusal(reservation: Reservation, promised: number, host: HostState): Obstacle | undefined {
  const missing = missingFeatures(reservation.cpuFlags, host.cpuFlags);
  if (missing.length > 0) return obstacle('target-cpu', { features: missing.slice(0, 5).join(', ') });
  return memoryShortage(
    'target-memory',
    reservation.memoryBytes + reservation.imageBytes,
    host.availableBytes - promised - hostReserveMB(host.totalBytes / 2 ** 20) * 2 ** 20,
  );
}

/**
 * Returns the reason why the source lacks the memory for a dump, or undefined. Private memory is streamed to the
 * target, but the images of System V shared memory and /dev/shm are first written on the source. A nearly full host can
 * therefore still migrate a guest that has little of those.
 */
export function imagesDoNotFit(sharedBytes: number, promised: number, availableBytes: number): Obstacle | undefined {
  return memoryShortage('source-memory', sharedBytes + CRIU_BYTES, availableBytes - promised);
}

function memoryShortage(kind: 'source-memory' | 'target-memory', wanted: number, free: number): Obstacle | undefined {
  const mb = (bytes: number) => Math.max(0, Math.round(bytes / 2 ** 20));
  return wanted > Math.max(0, free) ? obstacle(kind, { wanted: mb(wanted), free: mb(free) }) : undefined;
}

/**
 * Returns true if a job may run on a member other than its home. It must use its home's files and network rather than
 * the host's, and must be neither root's nor able to use real-time scheduling, which would starve the host's programs.
 */
export function mayRunAway(spec: JobSpec): boolean {
  const { files, network, user, stays, rlimits } = spec;
  // The shim would take such a descriptor from a process of this host.
  if (borrowsDescriptors(spec)) return false;
  return files !== undefined && network !== 'host' && user.uid !== 0 && !stays && !mayBeRealTime(rlimits);
}

/** Whether the job gets descriptors of its deputy itself, rather than pipes and reopened files. */
export function borrowsDescriptors({ extras = [] }: JobSpec): boolean {
  return extras.some(({ kind }) => typeof kind === 'object' && 'real' in kind);
}

// Decides from a job's traffic in /mfs whether it should go to its files, or stay with them.
import { type CpuDemand, slowness } from '../load/slowness.ts';

/** A job's traffic with one member, per second. */
export interface FileUse {
  /** The overlay address of the member that has the files. */
  readonly member: string;
  /** The part of the time in which the job waited for that member, from 0 to 1. */
  readonly waiting: number;
  readonly bytes: number;
  readonly calls: number;
}

/** The weight of each new reading. A job must keep up its traffic for several seconds before that counts. */
const SMOOTHING = 0.2;
/** A smoothed use with fewer calls per second is forgotten. */
const MIN_CALLS = 0.05;
/** A call costs about as much as sending this many bytes. */
const CALL_BYTES = 16 * 1024;
/** A job that waits for another member for this part of its time is bound by those files. */
const BOUND_WAITING = 0.4;
/** A job stays with files for which it would wait this long elsewhere. It is lower, so that no job oscillates. */
const HELD_WAITING = 0.2;
/** A job goes only to a member with which it has this many times the traffic that it has with its host. */
const DOMINANCE = 2;
/** The part of the waiting time that remains when the files are local. */
const LOCAL_WAITING = 0.3;
/** The job must be expected to need at most this part of its present time. */
const MAX_TIME_RATIO = 0.8;

/** Adds the readings of one second to a job's smoothed uses. */
export function smoothedUses(before: readonly FileUse[], readings: readonly FileUse[]): FileUse[] {
  const members = new Set([...before, ...readings].map(({ member }) => member));
  const uses = [...members].map((member) => {
    const [old, now] = [before, readings].map((list) => list.find((use) => use.member === member));
    const mix = (key: 'waiting' | 'bytes' | 'calls') =>
      (1 - SMOOTHING) * (old?.[key] ?? 0) + SMOOTHING * (now?.[key] ?? 0);
    return { member, waiting: mix('waiting'), bytes: mix('bytes'), calls: mix('calls') };
  });
  return uses.filter(({ calls }) => calls >= MIN_CALLS);
}

function volumeOf(use: FileUse | undefined): number {
  return use === undefined ? 0 : use.bytes + CALL_BYTES * use.calls;
}

/** Returns the job's use of the other member whose files it is bound by, if there is one. */
export function remoteFiles(uses: readonly FileUse[], self: string): FileUse | undefined {
  const remote = uses.filter(({ member }) => member !== self).toSorted((a, b) => volumeOf(b) - volumeOf(a));
  const [largest] = remote;
  const waiting = remote.reduce((sum, use) => sum + use.waiting, 0);
  const local = volumeOf(uses.find(({ member }) => member === self));
  return waiting >= BOUND_WAITING && volumeOf(largest) >= DOMINANCE * local ? largest : undefined;
}

/** Returns whether the job uses the files of its host so much that it must not leave for load. */
export function isHeldByFiles(uses: readonly FileUse[], self: string, linkMBs: number): boolean {
  const local = uses.find(({ member }) => member === self);
  if (local === undefined || uses.some((use) => volumeOf(use) >= DOMINANCE * volumeOf(local))) return false;
  return Math.max(local.waiting, volumeOf(local) / (linkMBs * 2 ** 20)) >= HELD_WAITING;
}

/** A job that is bound by another member's files. */
export interface BoundJob {
  readonly use: FileUse;
  /** Its CPU use; 100 is one CPU. */
  readonly weight: number;
  readonly ageS: number;
  /** The expected duration of its migration. */
  readonly moveS: number;
}

/**
 * Returns whether the job would finish sooner at its files, where it may get less of a CPU. It is expected to live as
 * long again as it has lived.
 * @param here the host's demand with the job; `there` is the other member's demand without it
 */
export function filesPay({ use, weight, ageS, moveS }: BoundJob, here: CpuDemand, there: CpuDemand): boolean {
  const slower = slowness(there, weight) / slowness(here);
  const waiting = Math.min(1, use.waiting);
  const timeRatio = (1 - waiting + LOCAL_WAITING * waiting) * slower;
  return timeRatio <= MAX_TIME_RATIO && ageS * (1 - timeRatio) > moveS;
}

import type { JobReading } from './core/job-meters.ts';
import type { GuestRef } from '../model/guest.ts';
import type { JobTraits } from '../model/job-spec.ts';
import { taskTimes } from './linux/cpu-times.ts';
import { terminalReadAt } from './linux/terminal-use.ts';
import type { Clock } from '../base/clock.ts';
import { COMING, type Guest } from '../host/guest.ts';

/** What the balancer reads of a guest of this member, and what its home says of it. Times are of the member's clock, in ms. */
export interface GuestReading extends JobReading {
  readonly ref: GuestRef;
  readonly traits: JobTraits;
  readonly memoryMB: number;
  /** The most it may have, where its caller said so: room for that is wanted wherever it goes. */
  readonly mostMB: number;
  /** Memory set aside for what has not come yet. */
  readonly promisedMB: number;
  /** CPU features it may have seen on earlier hosts. */
  readonly cpuFlags: readonly string[];
  /** The job uses only `cpuFlags`, whatever else this member has. */
  readonly cpuBaseline: boolean;
  /** Since when it runs here. */
  readonly sinceMs: number;
  /** It came by a move. */
  readonly moved: boolean;
  /** When its terminal was last read from; -Infinity: never, or it has none. */
  readonly ttyMs: number;
}

const MB = 2 ** 20;
/** Threads looked at of one guest: what all of them wait for is told by so many well enough. */
const MAX_THREADS = 1024;
/** A terminal is as new as its job: only what is read from it later was typed. */
const NEW_TERMINAL_MS = 10_000;
const GOING: readonly string[] = ['quiet', 'dumping', 'dumped'];

/**
 * Reads all guests, those of this home too.
 * @param waits the kernel tells of each task how long it waited for a CPU; else it is asked when any of a guest's did
 */
export function readGuests(guests: readonly Guest[], clock: Clock, waits: boolean): GuestReading[] {
  return guests.map((guest) => readGuest(guest, clock, waits));
}

/** What names one life of a job. */
export function guestKey({ home, id, generation }: GuestRef): string {
  return `${home} ${id} ${generation}`;
}

function readGuest(guest: Guest, clock: Clock, waits: boolean): GuestReading {
  const { ref, record, cgroup, since } = guest;
  const { state, spec, want } = record;
  const runs = state === 'running';
  const coming = COMING.includes(state);
  const traits = spec?.traits ?? { hints: [], locked: spec?.stays === true, ageMs: 0 };
  const ttyMs = runs && spec?.terminal !== undefined ? terminalUsed(cgroup.pids(), since, clock) : undefined;
  return {
    key: guestKey(ref),
    ref,
    traits,
    runs,
    coming,
    inTransit: coming || GOING.includes(state),
    hints: traits.hints,
    usedMs: cgroup.cpuMs,
    ...(waits ? timesOf(cgroup.threads()) : { waitedMs: new Map([[0, cgroup.waitedMs]]) }),
    most: spec?.limits.cpuPercent,
    memoryMB: runs ? cgroup.memoryBytes / MB : 0,
    mostMB: (spec?.limits.memoryBytes ?? 0) / MB,
    promisedMB: (coming ? want.memoryBytes + want.imageBytes : guest.promisedBytes) / MB,
    cpuFlags: want.cpuFlags,
    cpuBaseline: want.cpuBaseline === true,
    sinceMs: since,
    moved: want.source !== undefined,
    ttyMs: ttyMs ?? Number.NEGATIVE_INFINITY,
  };
}

function timesOf(threads: readonly number[]): Pick<JobReading, 'waitedMs' | 'ranMs'> {
  const times = threads.slice(0, MAX_THREADS).map((tid) => [tid, taskTimes(tid)] as const);
  return {
    waitedMs: new Map(times.map(([tid, { waitedMs }]) => [tid, waitedMs])),
    ranMs: new Map(times.map(([tid, { ranMs }]) => [tid, ranMs])),
  };
}

function terminalUsed(pids: readonly number[], since: number, clock: Clock): number | undefined {
  const now = clock.now();
  const ages = pids.flatMap((pid) => terminalReadAt(pid) ?? []).map((at) => clock.wall() - at);
  // A time to come is from before the clock was set back, and says nothing.
  const last = now - Math.min(Number.POSITIVE_INFINITY, ...ages.filter((age) => age > -NEW_TERMINAL_MS));
  return last > since + NEW_TERMINAL_MS ? last : undefined;
}

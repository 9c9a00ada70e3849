// Reads the CPU time, memory and terminal use of this member's guests for the balancer.
import { expectedDemand, expectedGrowthMB } from './core/queue/expected-use.ts';
import type { FileUse } from './core/offload/file-use.ts';
import type { JobReading } from './core/load/job-meters.ts';
import type { GuestRef } from '../../common/model/job/guest.ts';
import type { JobTraits } from '../../common/model/job/job-spec.ts';
import { UsageCache } from '../../jobs/host/resources/usage-cache.ts';
import { isTaskActive } from '../../system/linux/process/process-state.ts';
import { taskTimes } from './linux/cpu-times.ts';
import { terminalReadAt } from './linux/terminal-use.ts';
import type { Clock } from '../../common/base/clock.ts';
import type { Guest } from '../../jobs/host/guest.ts';
import { ARRIVING_STATES } from '../../jobs/host/core/guest-life.ts';

/** A guest's measurements and the traits that its home reported. Times are in ms on this member's clock. */
export interface GuestReading extends JobReading {
  readonly ref: GuestRef;
  readonly traits: JobTraits;
  /** Its user and the name of its program. */
  readonly program?: string;
  readonly memoryMB: number;
  /** The memory limit that the user gave, or 0. Every target must have this much free. */
  readonly maxMB: number;
  /** Memory that is reserved for the guest but not in use yet. */
  readonly promisedMB: number;
  /** When it began to run here. */
  readonly sinceMs: number;
  /** It arrived by migration. */
  readonly moved: boolean;
  /** When its terminal was last read from, or -Infinity. */
  readonly ttyMs: number;
  /** Its smoothed traffic in /mfs, by member. */
  readonly files?: readonly FileUse[];
}

const MB = 2 ** 20;
/** The maximum number of threads read per guest. The others are assumed to wait as long as this member's average task. */
const MAX_THREADS = 64;
/** The maximum number of threads whose state is read to see whether a guest sleeps. */
const MAX_STATES = 32;
/** A new terminal has a fresh access time, so only reads later than this after the job's arrival count as input. */
const NEW_TERMINAL_MS = 10_000;
const GOING: readonly string[] = ['quiet', 'dumping', 'dumped'];

type Usage = Pick<JobReading, 'usedMs' | 'waitedMs' | 'ranMs' | 'isActive'> & { readonly memoryBytes: number };
const usages = new UsageCache<Usage>();

/**
 * Reads all guests, including the jobs of this home that run here.
 * @param waits whether the kernel reports wait time per task; otherwise the cgroup's CPU pressure is used
 */
export function readGuests(guests: readonly Guest[], clock: Clock, waits: boolean): GuestReading[] {
  return guests.map((guest) => readGuest(guest, clock, waits));
}

/** Makes a young job count as what its batch expects of it. */
export function withExpectedUse(reading: GuestReading, now: number, cpus: number): GuestReading {
  const { traits, memoryMB, promisedMB, runs, sinceMs, moved } = reading;
  if (traits.expected === undefined || moved || !(runs || reading.coming)) return reading;
  const ageMs = runs ? now - sinceMs : 0;
  return {
    ...reading,
    expectedDemand: expectedDemand(traits, ageMs, cpus),
    promisedMB: Math.max(promisedMB, expectedGrowthMB(traits, ageMs, memoryMB)),
  };
}

/** Identifies one generation of a job. */
export function guestKey({ home, id, generation }: GuestRef): string {
  return `${home} ${id} ${generation}`;
}

function readGuest(guest: Guest, clock: Clock, waits: boolean): GuestReading {
  const { ref, record, cgroup, since } = guest;
  const { state, spec, want } = record;
  // An orphan holds no slot and cannot be moved. Only its CPU time is read, which would count as background otherwise.
  const { isOrphan } = guest.restraint;
  const runs = state === 'running' && !isOrphan;
  const coming = ARRIVING_STATES.includes(state) && !isOrphan;
  const traits = spec?.traits ?? { hints: [], locked: spec?.stays === true, ageMs: 0 };
  const ttyMs = runs && spec?.terminal !== undefined ? terminalUsed(cgroup.pids(), since, clock) : undefined;
  const { memoryBytes, ...usage } = usages.of(cgroup, clock.now(), (cpuMs, isAsleep) => ({
    usedMs: cpuMs,
    ...(waits ? timesOf(cgroup.threads()) : { waitedMs: new Map([[0, cgroup.waitedMs]]) }),
    isActive: () => !isAsleep && cgroup.threads().slice(-MAX_STATES).some(isTaskActive),
    memoryBytes: cgroup.memoryBytes,
  }));
  return {
    key: guestKey(ref),
    ref,
    traits,
    program: `${spec?.user.uid} ${spec?.argv[0]}`,
    runs,
    coming,
    inTransit: coming || (GOING.includes(state) && !isOrphan),
    hints: traits.hints,
    ...usage,
    reservedCpus: typeof spec?.cores === 'number' && !isOrphan && traits.yieldsCpus !== true ? spec.cores : undefined,
    maxCpu: spec?.limits.cpuPercent,
    memoryMB: runs ? memoryBytes / MB : 0,
    maxMB: (spec?.limits.memoryBytes ?? 0) / MB,
    promisedMB: (coming ? want.memoryBytes + want.imageBytes : guest.promisedBytes) / MB,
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
  const ages = pids
    .slice(0, MAX_THREADS)
    .flatMap((pid) => terminalReadAt(pid) ?? [])
    .map((at) => clock.wall() - at);
  // An access time in the future dates from before the clock was set back, and is ignored.
  const last = now - Math.min(Number.POSITIVE_INFINITY, ...ages.filter((age) => age > -NEW_TERMINAL_MS));
  return last > since + NEW_TERMINAL_MS ? last : undefined;
}

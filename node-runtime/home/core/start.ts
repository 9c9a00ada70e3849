// Chooses the first host of a job, reserves it and starts the job there.
import { settleBoth } from '../../base/settle-both.ts';
import { sleep } from '../../base/clock.ts';
import { messageOf, PlumpError } from '../../base/errors.ts';
import { UNKNOWN_LAYOUT } from '../../model/cpu-compatibility.ts';
import { isLiving } from '../../model/member.ts';
import type { Started } from '../../model/guest.ts';
import type { JobSpec } from '../../model/job-spec.ts';
import { markStale, reapStaleCopies } from './stale-copies.ts';
import { baselineFeatures, withBaselineTunables } from './cpu-baseline.ts';
import { SILENT_MS } from './end.ts';
import type { HomeContext } from './home-context.ts';
import { addressOf, currentRef, type Job } from '../../job/core/job.ts';
import { traitsOf } from './job-traits.ts';
import { bestCandidates, placementBlockers, LOCKED, type Candidate } from './placement.ts';
import { mountsNow } from '../../job/core/home-mounts.ts';
import { isSentAway, mayBeOn } from './constraints.ts';
import { followFiles } from './current-files.ts';

/** The memory that is reserved for a job without `--mem`, and the minimum otherwise. */
const DEFAULT_MEMORY_BYTES = 16 * 2 ** 20;
const MAX_REASONS_SHOWN = 3;
const RETRY_DELAY_MS = 500;
/** A host normally removes an ended job in a second or two. This is the limit for a slow one. */
const CLEAR_TIMEOUT_MS = 30_000;
const CLEAR_POLL_MS = 100;
/** A file was renamed or replaced during the start, so the member that failed to open it is not to blame. */
const FILES_CHANGED = 'files changed';
type Attempt = Started | typeof FILES_CHANGED;

/**
 * Tries the member of the job's slot and then the others from best to worst, silently skipping those that refuse or
 * are unreachable, and falls back to home.
 * Once a member has accepted the reservation it owns the job. The start request is then retried until that member
 * answers, so that no program is started twice.
 * @throws PlumpError PLUMP_REFUSED if no allowed member takes the job
 */
export async function startJob(home: HomeContext, job: Job): Promise<Started> {
  for (;;) {
    // A member that the previous agent chose may have started the job already.
    if (job.generation === 0) followFiles(home.files, job);
    const started = await startOnAny(home, job);
    if (started !== FILES_CHANGED) return started;
  }
}

async function startOnAny(home: HomeContext, job: Job): Promise<Attempt> {
  const refusals: string[] = [];
  if (job.generation > 0) {
    // The previous agent was killed during this start, so continue with the member that it chose.
    const started = await tryStart(home, job, refusals);
    if (started !== undefined) return started;
  }
  const refused = new Set<string>();
  const inSlot = await tryInOrder(home, job, slotAttempts(home, job), refusals, refused);
  if (inSlot !== undefined) return inSlot;
  const order = orderCandidates(home, job, await availableCandidates(home, job), refusals);
  const started = await tryInOrder(home, job, await withBalancerChoice(home, job, order), refusals, refused);
  if (started !== undefined) return started;
  throw new PlumpError('PLUMP_REFUSED', job.end?.text ?? summariseRefusals(refusals));
}

/** The member on which the job got a slot in the queue. It is tried twice, because the slot may have expired. */
function slotAttempts(home: HomeContext, job: Job): PlacementAttempt[] {
  const slot = home.slots.get(job);
  const candidate = slot && home.members().find(({ overlay }) => overlay === slot.member);
  if (slot === undefined || candidate === undefined || job.end !== undefined) return [];
  home.slots.delete(job);
  return [slot.room, undefined].map((reservationId) => ({ candidate, reservationId }));
}

/** Returns undefined if no member starts the job. @param refused collects the members that are to blame */
async function tryInOrder(
  home: HomeContext,
  job: Job,
  tries: readonly PlacementAttempt[],
  refusals: string[],
  refused: Set<string>,
): Promise<Attempt | undefined> {
  const preferred = tries.find(({ reservationId }) => reservationId !== undefined)?.candidate;
  for (const { candidate, reservationId } of tries) {
    if (job.end !== undefined) break;
    home.placing.add(job);
    home.waiting.set(job, candidate.overlay);
    try {
      await choose(home, job, candidate);
      if (!(await tryReserve(home, job, reservationId, refusals))) {
        // The balancer's reservation may have expired. Only a second refusal, without it, counts against the member.
        if (candidate === preferred && reservationId === undefined) refused.add(candidate.overlay);
        continue;
      }
    } finally {
      home.placing.delete(job);
      home.waiting.delete(job);
    }
    const started = await tryStart(home, job, refusals);
    if (started !== undefined) {
      // Blame members only if another one could start the job, and only once for a burst of refusals.
      for (const member of refused) if (home.balance?.allows(member)) home.balance.startEnded(member, false);
      home.balance?.startEnded(candidate.overlay, true);
      return started;
    }
    if (job.end === undefined && followFiles(home.files, job)) return FILES_CHANGED;
    refused.add(candidate.overlay);
  }
  return undefined;
}

/**
 * The members that answer. If no requested member does, this retries while any of them is still living: a busy
 * member is suspect only briefly, and a dead one is declared dead within seconds.
 */
async function availableCandidates(home: HomeContext, job: Job): Promise<readonly Candidate[]> {
  const isAllowed = ({ overlay }: { overlay: string }) => mayBeOn(home, job, overlay);
  const staysHere = startsAtHome(home, job);
  for (let waited = 0; ; waited += RETRY_DELAY_MS) {
    const places = await home.places(isSentAway(home, job) ? isAllowed : staysHere ? ({ self }) => self : undefined);
    if (!isSentAway(home, job) || places.some(isAllowed)) return places;
    const mayReturn = home.members().some((member) => isAllowed(member) && isLiving(member));
    if (!mayReturn || waited >= CLEAR_TIMEOUT_MS || job.end !== undefined) return places;
    await sleep(home.clock, RETRY_DELAY_MS, home.stop);
  }
}

/** Applies only to a job that is not sent away. */
function startsAtHome(home: HomeContext, { wish, pinned }: Job): boolean {
  return wish.where === 'home' || pinned.length > 0 || home.settings().stayHome;
}

/** Summarises the distinct reasons why no member took the job. */
function summariseRefusals(refusals: readonly string[]): string {
  const reasons = [...new Set(refusals)];
  const more = reasons.length > MAX_REASONS_SHOWN ? [`${reasons.length - MAX_REASONS_SHOWN} more`] : [];
  return reasons.length === 0 ? 'no member can take it' : [...reasons.slice(0, MAX_REASONS_SHOWN), ...more].join('; ');
}

/** The memory that is reserved for a new job. */
export function bytesOf({ wish }: Pick<Job, 'wish'>): number {
  return Math.max(DEFAULT_MEMORY_BYTES, wish.memoryBytes);
}

/** A member to try, with the id of its balancer's reservation, if any. */
interface PlacementAttempt {
  readonly candidate: Pick<Candidate, 'overlay' | 'self' | 'cpuFlags' | 'xsave'>;
  readonly reservationId: number | undefined;
}

/** The members to try, in order. */
function orderCandidates(home: HomeContext, job: Job, places: readonly Candidate[], refusals: string[]): Candidate[] {
  const self = places.filter((candidate) => candidate.self);
  const need = { memoryBytes: bytesOf(job), cpuFlags: [], xsave: UNKNOWN_LAYOUT, moves: false, program: job.wish };
  const named = places.filter(({ overlay }) => mayBeOn(home, job, overlay));
  const distrusted = ({ overlay }: Candidate) => home.balance?.allows(overlay) === false;
  if (isSentAway(home, job)) {
    const bound = job.pinned.filter((reason) => reason !== LOCKED);
    if (bound.length > 0 && !named.every((candidate) => candidate.self)) {
      refusals.push(...bound);
      return [];
    }
    const best = bestCandidates(named, need, home.random, distrusted);
    refusals.push(...named.flatMap((candidate) => placementBlockers(candidate, need)));
    if (named.length === 0) refusals.push('none of the requested members is available');
    return best;
  }
  if (startsAtHome(home, job)) return self;
  const best = bestCandidates(named, need, home.random, distrusted);
  if (best.length === 0)
    refusals.push(
      ...named.filter((candidate) => !candidate.self).flatMap((candidate) => placementBlockers(candidate, need)),
    );
  return best.some((candidate) => candidate.self) ? best : [...best, ...self];
}

/** Puts the balancer's choice first, because the balancer knows the members' loads and has a reservation there. */
async function withBalancerChoice(
  home: HomeContext,
  job: Job,
  order: readonly Candidate[],
): Promise<readonly PlacementAttempt[]> {
  const all = order.map((candidate) => ({ candidate, reservationId: undefined }));
  const found = order.length < 2 ? undefined : await home.balance?.place(job, bytesOf(job));
  const candidate = order.find(({ overlay }) => overlay === found?.member);
  if (found === undefined || candidate === undefined) return all;
  // The reservation may expire, so the member also keeps its ordinary position in the list.
  return [
    { candidate, reservationId: found.room },
    ...all.filter((attempt) => found.room !== undefined || attempt.candidate !== candidate),
  ];
}

async function choose(home: HomeContext, job: Job, candidate: PlacementAttempt['candidate']): Promise<void> {
  job.host = candidate.overlay;
  job.generation = ++job.lastGeneration;
  job.token = home.newToken();
  job.local = candidate.self;
  job.cpuFlags = job.wish.cpuBaseline === true ? baselineFeatures(candidate, home.members()) : candidate.cpuFlags;
  job.xsave = candidate.xsave;
  await home.table.save(job);
}

/** Asks the chosen member for a reservation. Returns false if it refuses or does not answer. */
async function tryReserve(
  home: HomeContext,
  job: Job,
  reservationId: number | undefined,
  refusals: string[],
): Promise<boolean> {
  const { spec, token } = job;
  try {
    if (job.host !== home.self) await untilCleared(home, job, job.host);
    const address = addressOf(job);
    const promised = reservationId === undefined ? {} : { room: reservationId };
    // At home a job starts like any local program, however little memory is free, unless it asked for `--mem`.
    const memoryBytes = job.host === home.self ? job.wish.memoryBytes : bytesOf(job);
    const size = { memoryBytes, imageBytes: 0 };
    const cpu = job.wish.cpuBaseline === true ? { cpuFlags: job.cpuFlags, cpuBaseline: true } : { cpuFlags: [] };
    const reservation = { token, uid: spec.user.uid, ...size, ...cpu, ...(address && { address }), ...promised };
    await whileOnlyChoice(home, job, () => home.host(job.host).reserve(currentRef(home.self, job), reservation));
    return true;
  } catch (error) {
    await releaseHost(home, job, refusals, error);
    return false;
  }
}

/** Repeats a call that gets no answer, if the job may run nowhere else and the member is slow rather than dead. */
async function whileOnlyChoice(home: HomeContext, job: Job, call: () => Promise<void>): Promise<void> {
  const deadline = home.clock.now() + CLEAR_TIMEOUT_MS;
  for (;;) {
    try {
      return await call();
    } catch (error) {
      const allowed = home.members().filter((member) => mayBeOn(home, job, member.overlay) && isLiving(member));
      const isOnlyChoice = isSentAway(home, job) && allowed.length === 1 && allowed[0]?.overlay === job.host;
      const isSilent = error instanceof PlumpError && error.code === 'PLUMP_UNREACHABLE';
      if (!isSilent || !isOnlyChoice || job.end !== undefined || home.clock.now() >= deadline) throw error;
      await sleep(home.clock, RETRY_DELAY_MS, home.stop);
    }
  }
}

/** Returns undefined if the member refuses. Retries while it is unreachable, because it may have started the job. */
async function tryStart(home: HomeContext, job: Job, refusals: string[]): Promise<Started | undefined> {
  while (job.end === undefined) {
    try {
      const [spec] = await settleBoth(specFor(home, job, job.host), routeToHost(home, job));
      const started = await home.host(job.host).start(currentRef(home.self, job), spec, job.token);
      job.spec = { ...job.spec, mounts: spec.mounts };
      return started;
    } catch (error) {
      if (error instanceof PlumpError && error.code === 'PLUMP_UNREACHABLE')
        await sleep(home.clock, RETRY_DELAY_MS, home.stop);
      else {
        await releaseHost(home, job, refusals, error);
        return undefined;
      }
    }
  }
  throw new PlumpError('PLUMP_REFUSED', job.end.text);
}

export async function routeToHost(home: HomeContext, job: Job): Promise<void> {
  const address = addressOf(job);
  const to = job.host === home.self ? 'here' : { member: job.host };
  if (address !== undefined) await home.kernel.route(job.id, address, to, job.spec.user.uid);
}

async function releaseHost(home: HomeContext, job: Job, refusals: string[], error: unknown): Promise<void> {
  refusals.push(`${home.liveness.name(job.host)}: ${messageOf(error)}`);
  markStale(job, { member: job.host, generation: job.generation, runs: false });
  // Generation 0 means that the job has no host until the next one is chosen.
  job.host = home.self;
  job.generation = 0;
  job.local = true;
  await home.table.update(job);
  // Do not wait: a request to an unreachable member must time out first, which would delay the start.
  void reapStaleCopies(home, job).catch((cause: unknown) => home.event('job.left-over', messageOf(cause)));
}

/**
 * The `clear` step. Waits until the member has removed this user's stale copies that may be running, because granting
 * access would let them write again. A job that has just ended is such a copy until its host has removed it.
 * @throws PlumpError PLUMP_REFUSED if a copy is not removed
 */
export async function untilCleared(home: HomeContext, job: Job, member: string): Promise<void> {
  const userJobs = home.table.all().filter((other) => other.spec.user.uid === job.spec.user.uid);
  const runningCopies = () =>
    userJobs.flatMap((other) => other.owed.filter((copy) => copy.member === member && copy.runs));
  // Ignore jobs that end from now on. With many short jobs there would always be another one.
  const copies = new Set(runningCopies());
  const remaining = () => runningCopies().filter((copy) => copies.has(copy));
  home.waiting.set(job, member);
  try {
    for (let waited = 0, left = remaining(); left.length > 0; waited += CLEAR_POLL_MS, left = remaining()) {
      const isStuck = waited >= CLEAR_TIMEOUT_MS || left.some((copy) => home.cleanupBackoffs.has(copy));
      if (isStuck || job.end !== undefined || home.liveness.silentMs(member) > SILENT_MS)
        throw new PlumpError('PLUMP_REFUSED', "the member must first remove a stale copy of this user's job");
      await sleep(home.clock, CLEAR_POLL_MS, home.stop);
    }
  } finally {
    home.waiting.delete(job);
  }
}

/** Builds the job's spec for a member and grants it NFS access. A job that has never left home needs no NFS. */
export async function specFor(home: HomeContext, job: Job, member: string): Promise<JobSpec> {
  const env = job.wish.cpuBaseline === true ? withBaselineTunables(job.spec.env, job.cpuFlags) : job.spec.env;
  const spec = { ...job.spec, env, traits: traitsOf(home, job) };
  if (member === home.self && job.local && job.move === undefined) return spec;
  const { fateOf, ...nfs } = await home.access.open(member, job.spec.user);
  return { ...spec, mounts: mountsNow(spec.mounts, fateOf), nfs };
}

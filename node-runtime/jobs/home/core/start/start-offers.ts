// The three sources of hosts for a start: the slot that the job got in the queue, the balancer, and polled loads.
import { pollUntil } from '../../../../common/base/poll-until.ts';
import type { Job } from '../../../job/core/job.ts';
import { hasEnded } from '../../../job/core/job-state.ts';
import { UNKNOWN_LAYOUT } from '../../../../common/model/cpu/cpu-compatibility.ts';
import { controllersOf } from '../../../../common/model/job/guest.ts';
import { isLiving } from '../../../../common/model/member/member.ts';
import { isLock, textsOf } from '../../../../common/model/obstacles/obstacle.ts';
import { barOn, withoutBarred } from '../batch/batch-bars.ts';
import { suitableMB } from '../batch/batch-lesson.ts';
import { isSentAway, mayBeOn, unlikeCpuObstacles } from './constraints.ts';
import type { CpuSlot } from '../home-deps.ts';
import type { Uses } from '../home-parts.ts';
import { bestCandidates, type Candidate, coresObstacles, placementObstacles } from './placement.ts';

/** What a job without `--mem` reserves, and the minimum otherwise. A node with the minimum RAM offers about 15 MB. */
const DEFAULT_MEMORY_BYTES = 8 * 2 ** 20;
/** How a start or a migration waits for a requested member that is slow rather than dead. */
export const SLOW_MEMBER_POLL = { intervalMs: 500, timeoutMs: 30_000 } as const;

type Member = Pick<Candidate, 'overlay'>;

/** A member to try, with the id of its balancer's reservation, if any. */
export interface Offer {
  readonly candidate: Pick<Candidate, 'overlay' | 'self' | 'cpuFlags' | 'xsave'>;
  readonly reservationId: number | undefined;
}

export interface OfferSource {
  /** The members to try, in order. Adds to `refusals` why others are left out. */
  offers(job: Job, refusals: string[]): Promise<readonly Offer[]>;
}

export type OfferDeps = Uses<
  'self' | 'clock' | 'stop' | 'random' | 'members' | 'places' | 'settings' | 'balance' | 'failingHosts'
>;

/** The memory that is reserved for a new job. */
export function bytesOf({ options }: Pick<Job, 'options'>): number {
  return Math.max(DEFAULT_MEMORY_BYTES, options.memoryBytes);
}

/** Offers the slot's member once, and again without the reservation, which may have expired. Disposal frees an unused slot. */
export function bySlot(home: Uses<'self' | 'members'>, given: CpuSlot | undefined): OfferSource & Disposable {
  let slot = given;
  return {
    async offers(job) {
      const candidate = slot && home.members().find(({ overlay }) => overlay === slot?.member);
      if (slot === undefined || candidate === undefined || hasEnded(job)) return [];
      // The batch may have got the bar after the slot was granted.
      if (barOn(candidate, job.batchBars) !== undefined && !isOnlyBarred(home, job)) return [];
      const offers = [slot.reservationId, undefined].map((reservationId) => ({ candidate, reservationId }));
      slot = undefined;
      return offers;
    },
    [Symbol.dispose]: () => slot?.release(),
  };
}

function isOnlyBarred(home: Uses<'self' | 'members'>, job: Job): boolean {
  const allowed = home.members().filter((member) => isLiving(member) && mayBeOn(home, job, member.overlay));
  return allowed.every((member) => barOn(member, job.batchBars) !== undefined);
}

/** Offers the polled members, but first the balancer's choice among them, where it has made a reservation. */
export function byBalancer(home: OfferDeps, polled: OfferSource = byPolledLoad(home)): OfferSource {
  return {
    async offers(job, refusals) {
      const offered = await polled.offers(job, refusals);
      const large = largeEnough(home, job, offered);
      const usable = () => large.map(({ candidate }) => candidate);
      const suitable = large.filter(
        ({ candidate }) => !home.failingHosts.avoids(job.options, candidate.overlay, usable),
      );
      const all = [...new Set([...suitable, ...large, ...offered])];
      const bytes = Math.max(bytesOf(job), job.expected?.memoryBytes ?? 0);
      const found = suitable.length < 2 ? undefined : await home.balance?.place(job, bytes);
      const chosen = suitable.find(({ candidate }) => candidate.overlay === found?.member);
      if (found === undefined || chosen === undefined) return all;
      // The reservation may expire, so the member also keeps its ordinary position in the list.
      const { reservationId } = found;
      return [{ ...chosen, reservationId }, ...all.filter((offer) => reservationId !== undefined || offer !== chosen)];
    },
  };
}

/** The offers of the members whose size suits what the job's batch expects of it. */
function largeEnough(home: OfferDeps, { expected, options }: Job, offers: readonly Offer[]): readonly Offer[] {
  if (expected === undefined) return offers;
  const offered = new Set(offers.map(({ candidate }) => candidate.overlay));
  const members = home.members().filter(({ overlay }) => offered.has(overlay));
  const minMB = suitableMB(expected.memoryBytes, options, members);
  const small = new Set(members.filter(({ memoryMB }) => memoryMB < minMB).map(({ overlay }) => overlay));
  return offers.filter(({ candidate }) => !small.has(candidate.overlay));
}

/** Offers the members that may take the job from the least to the most loaded, and home as the last resort. */
function byPolledLoad(home: OfferDeps): OfferSource {
  return {
    async offers(job, refusals) {
      const ordered = orderCandidates(home, job, await availableCandidates(home, job), refusals);
      return withoutBarred(ordered, job).map((candidate) => ({ candidate, reservationId: undefined }));
    },
  };
}

async function availableCandidates(home: OfferDeps, job: Job): Promise<readonly Candidate[]> {
  if (!isSentAway(home, job)) return await home.places(startsAtHome(home, job) ? ({ self }) => self : undefined);
  const isAllowed = ({ overlay }: Member) => mayBeOn(home, job, overlay);
  return await placesWithRequested(home, job, isAllowed, isAllowed);
}

/**
 * The members that answer. If no requested member does, this retries while any of them is still living: a busy
 * member is suspect only briefly, and a dead one is declared dead within seconds.
 */
export async function placesWithRequested(
  home: Uses<'clock' | 'stop' | 'members' | 'places'>,
  job: Job,
  isRequested: (member: Member) => boolean,
  among?: (member: Member) => boolean,
): Promise<readonly Candidate[]> {
  const mayReturn = () => home.members().some((member) => isRequested(member) && isLiving(member));
  let places: readonly Candidate[] = [];
  const isOver = async () => (places = await home.places(among)).some(isRequested) || !mayReturn() || hasEnded(job);
  await pollUntil(isOver, { ...SLOW_MEMBER_POLL, clock: home.clock, signal: home.stop });
  return places;
}

/** Applies only to a job that is not sent away. */
function startsAtHome({ settings }: OfferDeps, { options, pinned }: Job): boolean {
  return options.where === 'home' || pinned.length > 0 || settings().stayHome;
}

function orderCandidates(home: OfferDeps, job: Job, places: readonly Candidate[], refusals: string[]): Candidate[] {
  const { cores } = job.options;
  const own = places.filter((candidate) => candidate.self);
  const tooFew = own.flatMap((candidate) => coresObstacles(candidate, cores));
  const self = tooFew.length === 0 ? own : [];
  const program = { program: job.options, cores, limits: controllersOf(job.spec.limits) };
  const need = { memoryBytes: bytesOf(job), cpuFlags: [], xsave: UNKNOWN_LAYOUT, moves: false, ...program };
  const named = places.filter(({ overlay }) => mayBeOn(home, job, overlay));
  const distrusted = ({ overlay }: Candidate) => home.balance?.allows(overlay) === false;
  if (isSentAway(home, job)) {
    const bound = job.pinned.filter((pin) => !isLock(pin));
    if (bound.length > 0 && !named.every((candidate) => candidate.self)) {
      refusals.push(...textsOf(bound));
      return [];
    }
    const best = bestCandidates(named, need, home.random, distrusted);
    refusals.push(...named.flatMap((candidate) => textsOf(placementObstacles(candidate, need))));
    const unlike = unlikeCpuObstacles(home, job);
    refusals.push(...textsOf(unlike));
    if (named.length === 0 && unlike.length === 0) refusals.push('none of the requested members is available');
    return best;
  }
  refusals.push(...textsOf(tooFew));
  if (startsAtHome(home, job)) return self;
  const best = bestCandidates(named, need, home.random, distrusted);
  if (best.length === 0)
    refusals.push(
      ...named
        .filter((candidate) => !candidate.self)
        .flatMap((candidate) => textsOf(placementObstacles(candidate, need))),
    );
  return best.some((candidate) => candidate.self) ? best : [...best, ...self];
}

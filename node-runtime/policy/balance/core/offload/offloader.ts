// Decides that jobs should leave this member, finds capacity for them on other members, and starts the migrations.
import { nextBackoffMs } from '../../../../common/base/backoff.ts';
import { type AskReason, type Handle, OFFER } from '../../../../common/model/member/load-message.ts';
import type { LoadProber } from '../load-prober.ts';
import type { BalanceContext } from '../balance-context.ts';
import { type Grant, Grants } from '../grants.ts';
import { bestFitting, chooseJobs, type JobFacts, mayLeave, relieves } from './job-choice.ts';
import { gains, movableJobs, demandFor } from './movable-jobs.ts';
import { freeSlots } from './move-cost.ts';
import { bestCpus } from '../load/cpu-tiers.ts';
import { delegation } from '../capacity.ts';
import { BUSY_CPU, capacity, hasOneTooMany } from '../load/slowness.ts';
import { bestKnown } from '../targets.ts';

/** The maximum number of members asked in one round, and of jobs in one request. */
const MAX_ASKED = 32;
const MAX_JOBS = 64;
/** With more jobs than this, the choice of jobs is cached for `senderMs`. */
const MANY_JOBS = 64;
/** The delay between failed rounds doubles up to this multiple of `senderMs`, which is 8 s. */
const MAX_BACKOFF_FACTOR = 32;
/** Failed rounds before requests are sent with the reason `stuck`. */
const STUCK_ROUNDS = 3;
/** A cluster counts as large when each known entry represents this many members. */
const LARGE_CLUSTER_SCALE = 2;
/** PSI averages over 10 s, so the next eviction waits this long for the previous one to take effect. */
const RELIEF_MS = 3000;
/** The fraction of a job that is ignored when a share is rounded. */
const ROUNDING = 0.25;

/** Sends jobs away because of load or memory pressure, or because this member is leaving. */
export class Offloader {
  readonly #context: BalanceContext;
  readonly #prober: LoadProber;
  readonly #grants = new Grants();
  #ready: JobFacts[] = [];
  #chosenMs = Number.NEGATIVE_INFINITY;
  #asking = false;
  /** When the last eviction will have had time to show in the memory pressure. */
  #relievedMs = Number.NEGATIVE_INFINITY;
  /** The reason for offloading at the last check. */
  #lastReason: AskReason | undefined;
  /** The number of consecutive rounds without a usable grant. */
  #failedRounds = 0;
  #backoffMs: number | undefined;
  #retryAtMs = Number.NEGATIVE_INFINITY;
  #recheckTimer: Disposable | undefined;

  constructor(context: BalanceContext, prober: LoadProber) {
    this.#context = context;
    this.#prober = prober;
  }

  /** Checks whether jobs should leave, uses the available grants, and requests more if needed. */
  consider(): void {
    const reason = this.#reason();
    if (isMoreUrgent(reason, this.#lastReason)) this.#resetBackoff();
    this.#lastReason = reason;
    if (reason === undefined) return this.#releaseAll();
    const readyCount = this.#isChoiceCached() ? this.#ready.length : this.#choose(reason);
    if (readyCount > 0) this.#scheduleRecheck();
    else if (!this.#isChoiceCached()) {
      this.#failedRounds = 0;
      this.#releaseAll();
    }
    this.#releaseExpiring(this.#context.clock.now());
    this.#use(reason);
    this.#releaseUnfit();
    const missing = Math.min(this.#ready.length, this.#slots()) - this.#grants.jobs;
    const now = this.#context.clock.now();
    if (missing > 0 && !this.#asking && now >= this.#retryAtMs) this.#ask(reason, missing);
  }

  /** Handles capacity that another member offers without being asked. */
  offered(grant: Grant): void {
    if (grant.ownOnly) return this.#sendHome(grant);
    this.#grants.add(grant);
    this.consider();
    this.#releaseUnused();
  }

  /** Handles an offer from a member that takes no guests: returns those of its jobs that are better off at home. */
  #sendHome(grant: Grant): void {
    const { clock, host, settings } = this.#context;
    const { mean } = this.#context.estimate();
    const own = [...host.jobs()].filter((job) => this.#mayUse(job, grant, 'load', mean));
    const limit = this.#reason() === 'load' ? Math.min(grant.jobs, this.#slots()) : 0;
    for (const job of chooseJobs(own, 'load', limit, clock.now(), settings))
      if (this.#mayUse(job, grant, 'load', this.#context.estimate().mean)) {
        grant.jobs--;
        grant.there = { ...grant.there, work: grant.there.work + job.weight };
        this.#context.view.addWork(grant.member, job.weight);
        host.move(job, grant.member, grant.seq, 'load');
      }
    if (grant.jobs > 0) this.#prober.release(grant.member, grant.seq, grant.jobs);
  }

  /** Records that a chosen job did not leave, so the next eviction need not wait. */
  stayed(): void {
    this.#relievedMs = Number.NEGATIVE_INFINITY;
  }

  forget(member: Handle): void {
    this.#grants.forget(member);
  }

  [Symbol.dispose](): void {
    this.#recheckTimer?.[Symbol.dispose]();
  }

  /** Resets the backoff: a member that refused a load request may accept an urgent one. */
  #resetBackoff(): void {
    this.#failedRounds = 0;
    this.#retryAtMs = Number.NEGATIVE_INFINITY;
    this.#chosenMs = Number.NEGATIVE_INFINITY;
    this.#context.refused.clear();
  }

  #reason(): AskReason | undefined {
    const { host, knobs, leaving } = this.#context;
    if (leaving) return 'leave';
    if (host.shortMB() > 0 && this.#canRelieve()) return 'memory';
    return knobs.stay || knobs.quiet ? undefined : 'load';
  }

  /** Returns whether to evict for memory. If no job would help and a migration still fits, load balancing goes on. */
  #canRelieve(): boolean {
    const { host, clock, settings } = this.#context;
    if (host.freeMB() < settings.spareMB) return true;
    for (const job of host.jobs()) if (relieves(job, clock.now(), settings)) return true;
    return false;
  }

  /** Returns whether the cached choice of jobs is still valid. */
  #isChoiceCached(): boolean {
    const { host, clock, settings } = this.#context;
    return host.jobCount() > MANY_JOBS && clock.now() - this.#chosenMs < settings.senderMs;
  }

  /** Chooses the jobs to offload, best first, and returns their number. */
  #choose(reason: AskReason): number {
    const { host, settings, clock } = this.#context;
    const now = clock.now();
    const slots = this.#slots();
    this.#chosenMs = now;
    if (reason === 'memory') {
      const guest = bestFitting(movableJobs(this.#context, reason), this.#context.self, host.shortMB(), now, settings);
      const waits = host.outgoing().count > 0 || now < this.#relievedMs;
      this.#ready = guest === undefined || waits ? [] : [guest];
      return this.#ready.length;
    }
    const limit = reason === 'leave' ? MAX_JOBS : this.#excess();
    const wanted = Math.min(limit, Math.max(1, slots));
    const chosen = limit <= 0 ? [] : chooseJobs(movableJobs(this.#context, reason), reason, wanted, now, settings);
    this.#ready = reason === 'leave' ? chosen : notHeavierThan(chosen, 100 * limit);
    return this.#ready.length;
  }

  /** Returns the number of jobs above this member's share, or 1 if a job would clearly be better off elsewhere. */
  #excess(): number {
    const own = this.#context.measured();
    if (own.work < BUSY_CPU || this.#context.host.members() < 2) return 0;
    const estimate = this.#context.estimate();
    const share = (estimate.mean * capacity(own)) / 100;
    // The estimated mean only approaches the real one, so almost a whole job counts as one.
    const excess = Math.floor(own.work / 100 - Math.ceil(share - ROUNDING) + ROUNDING);
    if (excess >= 1 && own.work > 100 * own.cpus) return excess;
    // Idle members make offers to busier members first. An offer here means that those had no movable job.
    if (hasOneTooMany(own, 100) && this.#grants.some(({ there }) => there.work + 100 <= 100 * there.cpus)) return 1;
    const knowsTarget = () => bestKnown(this.#context, own, { weight: 100, memoryMB: 0 }, 1).length > 0;
    // Jobs on second threads and efficiency cores may find a better core, whatever this member's share is.
    const onLesserCpus = Math.floor(Math.min(own.work / 100 + ROUNDING, own.cpus)) - bestCpus(own);
    if (onLesserCpus > 0) return knowsTarget() ? onLesserCpus : 0;
    // A member within its share leaves the spare capacity to busier members, as long as they can fill it.
    if (own.work < 100 * (share - ROUNDING) || estimate.excess >= 100 * Math.max(1, estimate.under)) return 0;
    return knowsTarget() ? 1 : 0;
  }

  #slots(): number {
    const { host, settings } = this.#context;
    return freeSlots(host.jobCount(), host.outgoing(), host.moveCost().linkMBs, settings);
  }

  #use(reason: AskReason): void {
    const { clock, host, view } = this.#context;
    if (this.#ready.length === 0) return;
    const lightest = Math.min(...this.#ready.map((job) => job.weight));
    let { mean } = this.#context.estimate();
    for (const grant of this.#grants.usable(clock.now()))
      while (grant.jobs > 0 && this.#slots() > 0) {
        // If the lightest job exceeds the target's share, all others do too.
        if (reason === 'load' && !this.#isWithinShare(lightest, grant, mean)) break;
        const index = this.#ready.findIndex((job) => this.#mayUse(job, grant, reason, mean));
        if (index < 0) break;
        const [job] = this.#ready.splice(index, 1) as [JobFacts];
        this.#grants.use(grant, job.weight);
        view.addWork(grant.member, job.weight);
        if (reason === 'memory') this.#relievedMs = clock.now() + RELIEF_MS;
        host.move(job, grant.member, grant.seq, reason);
        ({ mean } = this.#context.estimate());
      }
  }

  #mayUse(job: JobFacts, grant: Grant, reason: AskReason, mean: number): boolean {
    const { clock, settings } = this.#context;
    if (!fits(job, grant) || !mayLeave(job, reason, clock.now(), settings)) return false;
    if (reason !== 'load') return true;
    return this.#isWithinShare(job.weight, grant, mean) && gains(this.#context, job, this.#context.measured(), grant);
  }

  /** Limits an offer to its owner's fair share, because the offer may be based on an entry that is seconds old. */
  #isWithinShare(weight: number, { seq, there }: Grant, mean: number): boolean {
    if (seq < OFFER || there.work + weight <= 100 * there.cpus) return true;
    const cluster = { mean, members: this.#context.host.members() };
    const limit = delegation(this.#context.measured(), there, cluster, this.#context.settings) * mean * capacity(there);
    return there.work + weight <= 100 * Math.ceil(limit / 100 - ROUNDING);
  }

  #ask(reason: AskReason, missing: number): void {
    const { host, settings, self, clock } = this.#context;
    const ready = this.#jobsToRequest(Math.min(missing, MAX_JOBS));
    const weight = Math.ceil(Math.max(1, ...ready.map((job) => job.weight)));
    const memoryMB = Math.ceil(Math.max(0, ...ready.map((job) => job.needMB)));
    const own = this.#context.measured();
    // A member accepts about its share. Asking more members than needed would reserve capacity for nothing.
    const { mean, scale } = this.#context.estimate();
    const each = Math.max(1, Math.floor(mean / weight));
    const rounds = Math.max(1, Math.ceil(missing / each / (settings.askBest + settings.askRandom)));
    const asked = Math.min(MAX_ASKED, rounds * (settings.askBest + settings.askRandom));
    const from = demandFor(this.#context, reason);
    const mayBe = (member: Handle) => ready.some((job) => job.mayBeOn?.(member) !== false);
    const best = bestKnown(this.#context, from, { weight, memoryMB }, asked - settings.askRandom, mayBe);
    // Ask the jobs' homes too: a home that advertises `block` still takes its own jobs back.
    const others = reason === 'memory' ? ready.map(({ home }) => home).filter(mayBe) : [];
    for (let i = 0; i < settings.askRandom; i++) {
      const member = host.randomMember();
      if (member !== undefined && member !== self && mayBe(member)) others.push(member);
    }
    const stuck = reason === 'load' && this.#failedRounds >= STUCK_ROUNDS && own.work >= 1.5 * mean * capacity(own);
    // A `stuck` request gets capacity beyond the target's share, where a job with no migration left would have to
    // stay. In a large cluster another member will soon have capacity, so such jobs wait instead.
    const mayWait =
      scale >= LARGE_CLUSTER_SCALE && ready.every((job) => clock.now() - job.movedMs < settings.hopWindowMs);
    const why = stuck && !mayWait ? 'stuck' : reason;
    const question = { reason: why, jobs: ready.length, weight, memoryMB, mean: Math.round(mean) };
    this.#asking = this.#prober.ask(best, others, question, (grants) => {
      this.#asking = false;
      const useful = grants.filter((grant) => ready.some((job) => fits(job, grant)));
      if (reason === this.#lastReason) this.#updateBackoff(useful.length);
      for (const grant of grants) this.#grants.add(grant);
      this.consider();
      this.#releaseUnused();
    });
  }

  /**
   * Returns the jobs to request capacity for. Each may fit somewhere although no member fits both the heaviest and the
   * largest. After each failed round a different job therefore sets the limits, and only jobs within them are included.
   */
  #jobsToRequest(limit: number): JobFacts[] {
    const ready = this.#ready.slice(0, limit);
    const candidate = ready[(this.#failedRounds - 1) % ready.length];
    return candidate === undefined
      ? ready
      : ready.filter((job) => job.weight <= candidate.weight && job.needMB <= candidate.needMB);
  }

  /** Backs off after a round without grants, because constant requests would only disturb the other members. */
  #updateBackoff(grants: number): void {
    const { settings, random, clock } = this.#context;
    this.#failedRounds = grants > 0 ? 0 : this.#failedRounds + 1;
    if (this.#failedRounds === 0) return;
    const policy = { initialMs: 2 * settings.senderMs, maxMs: MAX_BACKOFF_FACTOR * settings.senderMs };
    this.#backoffMs = nextBackoffMs(policy, this.#failedRounds > 1 ? this.#backoffMs : undefined);
    this.#retryAtMs = clock.now() + this.#backoffMs * (0.5 + random());
  }

  #scheduleRecheck(): void {
    this.#recheckTimer ??= this.#context.clock.after(this.#context.settings.senderMs, () => {
      this.#recheckTimer = undefined;
      this.consider();
    });
  }

  /** Releases all grants, so that other senders can use the capacity. */
  #releaseAll(): void {
    this.#releaseExpiring(Number.POSITIVE_INFINITY);
  }

  /** Releases the grants that expire by `until`. A member that lets a requested reservation expire is penalized. */
  #releaseExpiring(until: number): void {
    for (const grant of this.#grants.take((candidate) => candidate.until <= until))
      this.#prober.release(grant.member, grant.seq, grant.jobs);
  }

  /** Releases grants that fit none of the chosen jobs, because they would suppress further requests. */
  #releaseUnfit(): void {
    if (this.#ready.length === 0) return;
    const unfit = this.#grants.take((grant) => !this.#ready.some((job) => fits(job, grant)));
    for (const grant of unfit) this.#prober.release(grant.member, grant.seq, grant.jobs);
  }

  /** Releases grants that stayed unused although a migration could begin, unless a new choice of jobs is due. */
  #releaseUnused(): void {
    if (this.#context.host.jobCount() > MANY_JOBS) return;
    if (this.#ready.length === 0 || this.#slots() > 0) this.#releaseAll();
  }
}

/** Returns the leading jobs whose total weight is at most `work`, and always at least one. */
function notHeavierThan(jobs: readonly JobFacts[], work: number): JobFacts[] {
  let sum = 0;
  return jobs.filter((job, index) => (sum += job.weight) <= work || index === 0);
}

/** Returns whether the grant's limits and the job's mask allow the job, regardless of load. */
function fits(job: JobFacts, { member, ownOnly, weight, memoryMB }: Grant): boolean {
  if ((ownOnly && job.home !== member) || job.weight > weight || job.needMB > memoryMB) return false;
  return job.mayBeOn?.(member) !== false;
}

function isMoreUrgent(candidate: AskReason | undefined, other: AskReason | undefined): boolean {
  const urgency = [undefined, 'load', 'memory', 'leave'];
  return urgency.indexOf(candidate) > urgency.indexOf(other);
}

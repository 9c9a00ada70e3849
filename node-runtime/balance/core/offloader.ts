import { nextBackoffMs } from '../../base/backoff.ts';
import { type AskReason, type Handle, OFFER } from '../../model/load-message.ts';
import type { LoadProber } from './load-prober.ts';
import type { BalanceContext } from './balance-context.ts';
import { type Grant, Grants } from './grants.ts';
import { bestFitting, chooseJobs, type JobFacts, mayLeave, relieves } from './job-choice.ts';
import { gains, movableJobs, demandFor } from './movable-jobs.ts';
import { freeSlots } from './move-cost.ts';
import { delegation } from './capacity.ts';
import { capacity, hasOneTooMany } from './slowness.ts';
import { bestKnown } from './targets.ts';

/** Most members asked in one round, and most jobs asked for at once. */
const MAX_ASKED = 32;
const MAX_JOBS = 64;
/** With more jobs than this, choosing among them waits for the next look. */
const MANY_JOBS = 64;
/** The wait between rounds in vain doubles so often: to 8 s. */
const MAX_BACKOFF_FACTOR = 32;
/** After so many it insists. */
const STUCK = 3;
/** Members for each one that is known, in a large cluster. */
const MANY_UNKNOWN = 2;
/** PSI looks back ten seconds; the next guest is not sent before the first can be felt (ms). */
const RELIEF_MS = 3000;
/** Part of a job by which a share may be more than a whole one and still counts as one. */
const ROUNDING = 0.25;

/** Gives jobs away: decides that some should leave, finds them room, and moves them. */
export class Offloader {
  readonly #context: BalanceContext;
  readonly #asker: LoadProber;
  readonly #grants = new Grants();
  #ready: JobFacts[] = [];
  #chosenMs = Number.NEGATIVE_INFINITY;
  #asking = false;
  /** When the last guest that left has had time to relieve the pressure on memory, which is told with delay. */
  #relievedMs = Number.NEGATIVE_INFINITY;
  /** Why jobs were to leave at the last look. */
  #lastReason: AskReason | undefined;
  /** Rounds in a row that brought nothing, and when the next may be. */
  #vain = 0;
  #backoffMs: number | undefined;
  #askAgainMs = Number.NEGATIVE_INFINITY;
  #again: Disposable | undefined;

  constructor(context: BalanceContext, asker: LoadProber) {
    this.#context = context;
    this.#asker = asker;
  }

  /** Looks whether jobs should leave, uses the room there is for them, and asks for more. */
  consider(): void {
    const reason = this.#reason();
    if (isMoreUrgent(reason, this.#lastReason)) this.#startAfresh();
    this.#lastReason = reason;
    if (reason === undefined) return this.#giveBack();
    const give = this.#isFresh() ? this.#ready.length : this.#choose(reason);
    if (give > 0) this.#lookAgain();
    else if (!this.#isFresh()) {
      this.#vain = 0;
      this.#giveBack();
    }
    this.#giveBackLapsed(this.#context.clock.now());
    this.#use(reason);
    this.#giveBackUnfit();
    const missing = Math.min(this.#ready.length, this.#slots()) - this.#grants.jobs;
    const now = this.#context.clock.now();
    if (missing > 0 && !this.#asking && now >= this.#askAgainMs) this.#ask(reason, missing);
  }

  /** Somebody holds room for jobs of this member: unasked, or as an answer. */
  offered(grant: Grant): void {
    if (grant.ownOnly) return this.#sendHome(grant);
    this.#grants.add(grant);
    this.consider();
    this.#giveBackIdle();
  }

  /** A member that takes no guests wants jobs of its own back that are better off there. */
  #sendHome(grant: Grant): void {
    const { clock, host, settings } = this.#context;
    const { mean } = this.#context.estimate();
    const own = [...host.jobs()].filter((job) => this.#mayUse(job, grant, 'load', mean));
    const most = this.#reason() === 'load' ? Math.min(grant.jobs, this.#slots()) : 0;
    for (const job of chooseJobs(own, 'load', most, clock.now(), settings))
      if (this.#mayUse(job, grant, 'load', this.#context.estimate().mean)) {
        grant.jobs--;
        grant.there = { ...grant.there, work: grant.there.work + job.weight };
        this.#context.view.addWork(grant.member, job.weight);
        host.move(job, grant.member, grant.seq, 'load');
      }
    if (grant.jobs > 0) this.#asker.giveBack(grant.member, grant.seq, grant.jobs);
  }

  /** A job stayed that was to leave: nothing is relieved. */
  stayed(): void {
    this.#relievedMs = Number.NEGATIVE_INFINITY;
  }

  forget(member: Handle): void {
    this.#grants.forget(member);
  }

  [Symbol.dispose](): void {
    this.#again?.[Symbol.dispose]();
  }

  /** Who had no room for load may well have some for who cannot wait. */
  #startAfresh(): void {
    this.#vain = 0;
    this.#askAgainMs = Number.NEGATIVE_INFINITY;
    this.#chosenMs = Number.NEGATIVE_INFINITY;
    this.#context.refused.clear();
  }

  #reason(): AskReason | undefined {
    const { host, knobs, leaving } = this.#context;
    if (leaving) return 'leave';
    if (host.shortMB() > 0 && this.#canRelieve()) return 'memory';
    return knobs.stay || knobs.quiet ? undefined : 'load';
  }

  /** Can anything leave that would be felt? If not, and with enough left for a move, load counts as ever. */
  #canRelieve(): boolean {
    const { host, clock, settings } = this.#context;
    if (host.freeMB() < settings.spareMB) return true;
    for (const job of host.jobs()) if (relieves(job, clock.now(), settings)) return true;
    return false;
  }

  /** With many jobs, choosing among them is worth a while. */
  #isFresh(): boolean {
    const { host, clock, settings } = this.#context;
    return host.jobCount() > MANY_JOBS && clock.now() - this.#chosenMs < settings.senderMs;
  }

  /** How many jobs to give away; those are ready to go, best first. */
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
    const most = reason === 'leave' ? MAX_JOBS : this.#excess();
    const wanted = Math.min(most, Math.max(1, slots));
    const chosen = most <= 0 ? [] : chooseJobs(movableJobs(this.#context, reason), reason, wanted, now, settings);
    this.#ready = reason === 'leave' ? chosen : notHeavierThan(chosen, 100 * most);
    return this.#ready.length;
  }

  /** Jobs more than this member's share of the cluster's work; one, where another is known to be clearly better off. */
  #excess(): number {
    const own = this.#context.measured();
    if (own.work < 100 || this.#context.host.members() < 2) return 0;
    const estimate = this.#context.estimate();
    const share = (estimate.mean * capacity(own)) / 100;
    // The mean comes up to what is there only in the end: nearly a whole job is one.
    const excess = Math.floor(own.work / 100 - Math.ceil(share - ROUNDING) + ROUNDING);
    if (excess >= 1 && own.work > 100 * own.cpus) return excess;
    // An idle CPU offers itself first to those who have more: they had nothing that may leave.
    if (hasOneTooMany(own, 100) && this.#grants.some(({ there }) => there.work + 100 <= 100 * there.cpus)) return 1;
    // With no more than its share it leaves giving to those who have more, as long as there are enough of them.
    if (own.work < 100 * (share - ROUNDING) || estimate.excess >= 100 * Math.max(1, estimate.under)) return 0;
    return bestKnown(this.#context, own, { weight: 100, memoryMB: 0 }, 1).length;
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
        // What is too much for the lightest need not be tried with all the others.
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
    return (
      this.#isWithinShare(job.weight, grant, mean) && gains(this.#context, job, this.#context.measured(), grant.there)
    );
  }

  /** Room that was offered counts up to the share its owner should have: it may have known this member as it was seconds ago. */
  #isWithinShare(weight: number, { seq, there }: Grant, mean: number): boolean {
    if (seq < OFFER || there.work + weight <= 100 * there.cpus) return true;
    const cluster = { mean, members: this.#context.host.members() };
    const most = delegation(this.#context.measured(), there, cluster, this.#context.settings) * mean * capacity(there);
    return there.work + weight <= 100 * Math.ceil(most / 100 - ROUNDING);
  }

  #ask(reason: AskReason, missing: number): void {
    const { host, settings, self, clock } = this.#context;
    const ready = this.#wanted(Math.min(missing, MAX_JOBS));
    const weight = Math.ceil(Math.max(1, ...ready.map((job) => job.weight)));
    const memoryMB = Math.ceil(Math.max(0, ...ready.map((job) => job.needMB)));
    const own = this.#context.measured();
    // How many a member takes is about its share: asking more members than needed leaves room reserved for nothing.
    const { mean, scale } = this.#context.estimate();
    const each = Math.max(1, Math.floor(mean / weight));
    const rounds = Math.max(1, Math.ceil(missing / each / (settings.askBest + settings.askRandom)));
    const asked = Math.min(MAX_ASKED, rounds * (settings.askBest + settings.askRandom));
    const from = demandFor(this.#context, reason);
    const mayBe = (member: Handle) => ready.some((job) => job.mayBeOn?.(member) !== false);
    const best = bestKnown(this.#context, from, { weight, memoryMB }, asked - settings.askRandom, mayBe);
    // Of these it may not be known that they would: some take no guests.
    const others = reason === 'memory' ? ready.map(({ home }) => home).filter(mayBe) : [];
    for (let i = 0; i < settings.askRandom; i++) {
      const member = host.randomMember();
      if (member !== undefined && member !== self && mayBe(member)) others.push(member);
    }
    const stuck = reason === 'load' && this.#vain >= STUCK && own.work >= 1.5 * mean * capacity(own);
    // Insisting gets room beyond the taker's share, where a job on its last move would have to stay. Among many another one has room soon.
    const mayWait = scale >= MANY_UNKNOWN && ready.every((job) => clock.now() - job.movedMs < settings.hopWindowMs);
    const why = stuck && !mayWait ? 'stuck' : reason;
    const question = { reason: why, jobs: ready.length, weight, memoryMB, mean: Math.round(mean) };
    this.#asking = this.#asker.ask(best, others, question, (grants) => {
      this.#asking = false;
      const useful = grants.filter((grant) => ready.some((job) => fits(job, grant)));
      if (reason === this.#lastReason) this.#waitAfter(useful.length);
      for (const grant of grants) this.#grants.add(grant);
      this.consider();
      this.#giveBackIdle();
    });
  }

  /**
   * Jobs to ask room for. Each may fit somebody, but the heaviest and the largest together nobody: after a round in vain one of them
   * counts, the next time another, and with it those that need no more.
   */
  #wanted(most: number): JobFacts[] {
    const ready = this.#ready.slice(0, most);
    const one = ready[(this.#vain - 1) % ready.length];
    return one === undefined ? ready : ready.filter((job) => job.weight <= one.weight && job.needMB <= one.needMB);
  }

  /** Nobody had room: asking on and on would only keep them all from what they do. */
  #waitAfter(grants: number): void {
    const { settings, random, clock } = this.#context;
    this.#vain = grants > 0 ? 0 : this.#vain + 1;
    if (this.#vain === 0) return;
    const policy = { initialMs: 2 * settings.senderMs, maxMs: MAX_BACKOFF_FACTOR * settings.senderMs };
    this.#backoffMs = nextBackoffMs(policy, this.#vain > 1 ? this.#backoffMs : undefined);
    this.#askAgainMs = clock.now() + this.#backoffMs * (0.5 + random());
  }

  #lookAgain(): void {
    this.#again ??= this.#context.clock.after(this.#context.settings.senderMs, () => {
      this.#again = undefined;
      this.consider();
    });
  }

  /** Nothing is to leave: others may have the room. */
  #giveBack(): void {
    this.#giveBackLapsed(Number.POSITIVE_INFINITY);
  }

  /** Room held until then is given back: whoever asks for it and lets it lapse is not trusted. */
  #giveBackLapsed(until: number): void {
    for (const grant of this.#grants.take((one) => one.until <= until))
      this.#asker.giveBack(grant.member, grant.seq, grant.jobs);
  }

  /** Room that none of these jobs fits into: held on to, it would keep them from asking for more. */
  #giveBackUnfit(): void {
    if (this.#ready.length === 0) return;
    const unfit = this.#grants.take((grant) => !this.#ready.some((job) => fits(job, grant)));
    for (const grant of unfit) this.#asker.giveBack(grant.member, grant.seq, grant.jobs);
  }

  /** What could not be used although more moves might begin is of no use here, if other jobs are not about to be chosen. */
  #giveBackIdle(): void {
    if (this.#context.host.jobCount() > MANY_JOBS) return;
    if (this.#ready.length === 0 || this.#slots() > 0) this.#giveBack();
  }
}

/** The first of these jobs, as many as weigh no more than `work` together; one in any case. */
function notHeavierThan(jobs: readonly JobFacts[], work: number): JobFacts[] {
  let sum = 0;
  return jobs.filter((job, index) => (sum += job.weight) <= work || index === 0);
}

/** Is it room for that job, whatever there is to do there? */
function fits(job: JobFacts, { member, ownOnly, weight, memoryMB }: Grant): boolean {
  if ((ownOnly && job.home !== member) || job.weight > weight || job.needMB > memoryMB) return false;
  return job.mayBeOn?.(member) !== false;
}

/** Does the first leave less time than the second? */
function isMoreUrgent(one: AskReason | undefined, other: AskReason | undefined): boolean {
  const urgency = [undefined, 'load', 'memory', 'leave'];
  return urgency.indexOf(one) > urgency.indexOf(other);
}

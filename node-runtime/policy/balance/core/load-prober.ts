// The sender's side of probe and reserve: requests capacity from several members and collects their grants.
import { FIELD, type Handle, type LoadMessage, SLOT } from '../../../common/model/member/load-message.ts';
import { type BalanceContext, takesOnlyOwn } from './balance-context.ts';
import { bestCpus } from './load/cpu-tiers.ts';
import { demandIn } from './load/load-entry.ts';
import type { Grant } from './grants.ts';
import type { BalanceSettings } from './settings.ts';
import type { CpuDemand } from './load/slowness.ts';

/** A member that refused a request is skipped for this long. */
const REFUSAL_SKIP_MS = 2000;

/** The request that every member of a round receives. */
export type ProbeRequest = Pick<LoadMessage & { kind: 'ask' }, 'reason' | 'jobs' | 'weight' | 'memoryMB' | 'mean'>;

interface Round {
  readonly question: ProbeRequest;
  /** The members that have not replied yet, and whether each advertised spare capacity. */
  readonly waiting: Map<Handle, boolean>;
  readonly grants: Grant[];
  readonly done: (grants: readonly Grant[]) => void;
  readonly timer: Disposable;
}

/** Runs rounds of capacity requests. */
export class LoadProber {
  readonly #context: BalanceContext;
  readonly #rounds = new Map<number, Round>();
  #seq = 0;

  constructor(context: BalanceContext) {
    this.#context = context;
  }

  /**
   * Asks `best`, which advertise spare capacity, and `others`. Calls `done` once, after all replies or a timeout.
   * @returns false if no request was sent, for example because the byte budget is used up
   */
  ask(best: readonly Handle[], others: readonly Handle[], question: ProbeRequest, done: Round['done']): boolean {
    const { settings, clock } = this.#context;
    const seq = (this.#seq = (this.#seq + 1) % SLOT);
    const waiting = new Map<Handle, boolean>();
    const entries = this.#context.entry();
    for (const member of new Set([...best, ...others])) {
      if (member === this.#context.self || !this.#context.isWorthAsking(member)) continue;
      if (!this.#context.send(member, { kind: 'ask', seq, ...question, entries })) break;
      waiting.set(member, best.includes(member));
    }
    if (waiting.size === 0) return false;
    const timer = clock.after(settings.roundMs, () => this.#end(seq));
    this.#rounds.set(seq, { question, waiting, grants: [], done, timer });
    return true;
  }

  /** Handles a reply. The reservation of a late reply is released. */
  granted(from: Handle, message: LoadMessage & { kind: 'grant' }): void {
    const { clock, settings, backoff } = this.#context;
    const round = this.#rounds.get(message.seq);
    const advertisedCapacity = round?.waiting.get(from);
    if (round === undefined || advertisedCapacity === undefined) {
      if (message.jobs > 0) this.release(from, message.seq, message.jobs);
      return;
    }
    round.waiting.delete(from);
    const now = clock.now();
    const jobs = Math.min(message.jobs, round.question.jobs);
    // The member may have filled up since its last entry. It is penalized only if this reply itself shows capacity.
    const there = { ...demandIn(message.entries), work: message.promised };
    if (jobs === 0) this.#context.refused.set(from, now + REFUSAL_SKIP_MS);
    if (jobs === 0 && advertisedCapacity && showsCapacity(message.entries, there, round.question, settings))
      backoff.failed(from, now);
    if (jobs > 0) {
      const { weight, memoryMB } = round.question;
      const until = now + settings.reserveMs * 0.8;
      const ownOnly = takesOnlyOwn(message.entries);
      round.grants.push({ member: from, seq: message.seq, jobs, weight, memoryMB, until, there, ownOnly });
    }
    if (round.waiting.size === 0) this.#end(message.seq);
  }

  release(member: Handle, seq: number, jobs: number): void {
    this.#context.send(member, { kind: 'release', seq, jobs, entries: this.#context.entry() });
  }

  [Symbol.dispose](): void {
    for (const { timer } of this.#rounds.values()) timer[Symbol.dispose]();
    this.#rounds.clear();
  }

  #end(seq: number): void {
    const round = this.#rounds.get(seq);
    if (round === undefined) return;
    this.#rounds.delete(seq);
    round.timer[Symbol.dispose]();
    round.done(round.grants);
  }
}

/** Returns whether a member's own entry shows that it takes guests and has a fast idle core and memory for the job. */
function showsCapacity(
  entries: Int32Array,
  there: CpuDemand,
  job: ProbeRequest,
  { spareMB }: BalanceSettings,
): boolean {
  const isOpen = entries[FIELD.flags] === 0 && (entries[FIELD.freeMB] ?? 0) >= job.memoryMB + spareMB;
  return isOpen && there.work + job.weight <= 100 * bestCpus(there);
}

// Polls the hosts of this home's jobs. See docs/internals/lost-members.md.
import type { GuestView } from '../../../../common/model/job/guest.ts';
import { messageOf } from '../../../../common/base/errors.ts';
import type { JobHook } from '../hooks.ts';
import { currentCopyIn, reportAt } from './host-reports.ts';
import type { Uses } from '../home-parts.ts';
import { comingCopies, currentRef, type Job, moveOf } from '../../../job/core/job.ts';
import { hasEnded, isOwnedByHost, isUnderWay } from '../../../job/core/job-state.ts';

type Deps = Uses<
  | 'self'
  | 'clock'
  | 'event'
  | 'host'
  | 'ping'
  | 'members'
  | 'table'
  | 'hooks'
  | 'access'
  | 'liveness'
  | 'reports'
  | 'staleCopies'
  | 'ending'
>;

/** How often each host is asked for its guests. */
export const POLL_INTERVAL_MS = 2000;

/**
 * Compares each host's guests with the job table. It ends jobs whose host has rebooted or left,
 * and removes stale copies that could not be removed earlier.
 */
export class HostWatch implements JobHook {
  readonly #home: Deps;
  readonly #settledAt = new Map<string, number>();
  readonly #polling = new Set<string>();
  readonly #pinging = new Set<string>();
  readonly #reaping = new Set<string>();
  /** Members that were polled since they became alive. The first poll finds guests that an earlier agent left there. */
  readonly #polled = new Set<string>();
  /** A home that has had no job since it booted has no guests anywhere, and polls nobody. */
  #mayHaveGuests: boolean;
  #nextRoundAt = Number.POSITIVE_INFINITY;

  constructor(home: Deps) {
    this.#home = home;
    this.#mayHaveGuests = home.liveness.hasEarlierAgent;
  }

  /** Marks the job as running on its current host, and drops the report of its previous host. */
  running(job: Job): void {
    this.#home.reports.delete(job.id);
    this.#settledAt.set(job.id, this.#home.clock.now());
  }

  ended(job: Job): void {
    this.#mayHaveGuests = true;
    this.#settledAt.delete(job.id);
    this.#home.reports.delete(job.id);
  }

  /** Starts one round of polls without waiting for the answers, and ends the jobs of failed hosts. */
  round(): void {
    const { clock, liveness, table } = this.#home;
    const lateMs = clock.now() - this.#nextRoundAt;
    this.#nextRoundAt = clock.now() + POLL_INTERVAL_MS;
    if (lateMs > POLL_INTERVAL_MS) liveness.stalled(lateMs);
    liveness.see(this.#home.members());
    this.#mayHaveGuests ||= table.all().length > 0;
    if (!this.#mayHaveGuests) return;
    const members = this.#membersToPoll();
    liveness.pollsOnly(members);
    for (const member of members) void this.#poll(member);
    for (const job of table.live()) if (isOwnedByHost(job)) this.#checkHost(job);
    // A migration removes its own stale copies. The source's is marked before the commit, which may yet fail.
    for (const job of table.all()) if (job.staleCopies.length > 0 && moveOf(job) === undefined) void this.#reap(job);
  }

  #membersToPoll(): Set<string> {
    const { table, liveness } = this.#home;
    const holders = table
      .all()
      .flatMap((job) => [...(!hasEnded(job) ? [job.host] : []), ...job.staleCopies.map(({ member }) => member)]);
    // Poll a member again when it returns from a long absence: it may still have guests that home has given up.
    const alive = new Set(liveness.members().flatMap(({ state, overlay }) => (state === 'alive' ? [overlay] : [])));
    for (const member of this.#polled) if (!alive.has(member)) this.#polled.delete(member);
    const fresh = liveness.members().filter(({ state, overlay }) => state === 'alive' && !this.#polled.has(overlay));
    return new Set([...holders, ...fresh.map(({ overlay }) => overlay)]);
  }

  async #poll(member: string): Promise<void> {
    this.#home.liveness.asked(member);
    if (this.#polling.has(member)) return;
    this.#polling.add(member);
    const polledAt = this.#home.clock.now();
    const knownBefore = this.#copiesOn(member);
    try {
      const views = await this.#home.host(member).list();
      this.#polled.add(member);
      this.#compare(member, views, polledAt);
      // A copy may have been discarded while the answer was on its way.
      const known = new Set([...knownBefore, ...this.#copiesOn(member)]);
      for (const view of views)
        if (view.ref.home === this.#home.self && !known.has(`${view.ref.id} ${view.ref.generation}`))
          void this.#discardStray(member, view);
    } catch {
      void this.#ping(member);
    } finally {
      this.#polling.delete(member);
    }
  }

  /** An overloaded host may miss every poll's timeout while its jobs run well, so keep one slow ping open to it. */
  async #ping(member: string): Promise<void> {
    if (this.#pinging.has(member)) return;
    this.#pinging.add(member);
    try {
      await this.#home.ping(member);
      this.#home.liveness.heardLate(member);
    } catch {
      // The next round handles the silence.
    } finally {
      this.#pinging.delete(member);
    }
  }

  async #reap(job: Job): Promise<void> {
    if (this.#reaping.has(job.id)) return;
    this.#reaping.add(job.id);
    try {
      await this.#home.staleCopies.reap(job);
    } catch (error) {
      this.#home.event('job.trouble', messageOf(error));
    } finally {
      this.#reaping.delete(job.id);
    }
  }

  #compare(member: string, views: readonly GuestView[], polledAt: number): void {
    const { table } = this.#home;
    const byId = Map.groupBy(views, ({ ref }) => ref.id);
    for (const job of table.all()) {
      if (job.host !== member || !this.#isSettled(job, polledAt)) continue;
      const view = currentCopyIn(byId.get(job.id) ?? [], job);
      const before = this.#home.reports.get(job.id);
      if (view !== undefined) this.#home.reports.set(job.id, reportAt(this.#home.clock.now(), view, before));
      this.#checkGuest(job, view, before);
      if (view?.state === 'running') for (const hook of this.#home.hooks) hook.reported?.(job, view);
    }
  }

  #isSettled(job: Job, polledAt: number): boolean {
    const since = this.#settledAt.get(job.id);
    return isUnderWay(job) && moveOf(job) === undefined && since !== undefined && since < polledAt;
  }

  #checkGuest(job: Job, view: GuestView | undefined, before: GuestView | undefined): void {
    if (view === undefined) void this.#loseMissing(job);
    // Wait for a second `over` report, because the host's own exit notification may still be in transit.
    else if (view.state === 'over' && before?.state === 'over') this.#end(job, '');
  }

  /** A host that has ended the guest by itself tells why in its answer to `discard`. */
  async #loseMissing(job: Job): Promise<void> {
    const { host, self, liveness } = this.#home;
    const name = liveness.name(job.host);
    const exit = await host(job.host)
      .discard(currentRef(self, job))
      .catch(() => undefined);
    const cause = exit?.endedBecause;
    this.#end(job, cause === undefined ? `${name} no longer has the job` : `${name} ended the job, because ${cause}`);
  }

  #checkHost(job: Job): void {
    const { liveness } = this.#home;
    const name = liveness.name(job.host);
    const fate = liveness.statusOf(job.host);
    if (fate === 'rebooted') this.#end(job, `its host ${name} was rebooted`);
    else if (fate === 'left') this.#end(job, `its host ${name} left the cluster`);
  }

  #end(job: Job, text: string): void {
    const { ending } = this.#home;
    const ended = text === '' ? ending.end(job, { status: undefined, text }) : ending.lose(job, text);
    void ended.catch((error: unknown) => this.#home.event('job.trouble', messageOf(error)));
  }

  /** Returns the ID and generation of each current, coming and stale copy that the table has on a member. */
  #copiesOn(member: string): Set<string> {
    const copies = new Set<string>();
    for (const job of this.#home.table.all()) {
      if (!hasEnded(job) && job.host === member) copies.add(`${job.id} ${job.generation}`);
      for (const copy of comingCopies(job)) if (copy.to === member) copies.add(`${job.id} ${copy.generation}`);
      for (const copy of job.staleCopies) if (copy.member === member) copies.add(`${job.id} ${copy.generation}`);
    }
    return copies;
  }

  async #discardStray(member: string, { ref }: GuestView): Promise<void> {
    const { host, event, liveness } = this.#home;
    event('job.stray', `${liveness.name(member)} has a guest that is not in this home's journal`, { ...ref });
    await host(member)
      .discard(ref)
      .catch(() => {});
  }
}

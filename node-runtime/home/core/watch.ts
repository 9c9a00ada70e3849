// Polls the hosts of this home's jobs. See "Lost members" in docs/migration-protocol.md.
import type { GuestView } from '../../model/guest.ts';
import { messageOf } from '../../base/errors.ts';
import { reapStaleCopies } from './stale-copies.ts';
import { endJob } from './end.ts';
import type { HomeContext } from './home-context.ts';
import type { Job } from '../../job/core/job.ts';

/** How often each host is asked for its guests. */
export const POLL_MS = 2000;

/** A host's latest report about a guest. */
export interface HostReport extends GuestView {
  readonly atMs: number;
  /** The percentage of one CPU used since the previous report. Missing in the first report. */
  readonly cpuPercent?: number;
}

/** The key is the job id. */
export type HostReports = Map<string, HostReport>;

function seenAt(atMs: number, view: GuestView, before: HostReport | undefined): HostReport {
  if (before === undefined || atMs <= before.atMs) return { ...view, atMs };
  return { ...view, atMs, cpuPercent: (100 * Math.max(0, view.cpuMs - before.cpuMs)) / (atMs - before.atMs) };
}

/**
 * Compares each host's guests with the job table. It ends jobs whose host has rebooted, left or been silent for too
 * long, and removes stale copies that could not be removed earlier.
 */
export class HostWatch {
  readonly #home: HomeContext;
  readonly #settledAt = new Map<string, number>();
  readonly #asking = new Set<string>();
  readonly #awaited = new Set<string>();
  readonly #paying = new Set<string>();
  /** Members that were polled since they became alive. The first poll finds guests that an earlier agent left there. */
  readonly #looked = new Set<string>();
  readonly sightings: HostReports = new Map();
  readonly #saw: (job: Job, view: GuestView) => void;

  /** @param onReport receives each report about a running job */
  constructor(home: HomeContext, saw: (job: Job, view: GuestView) => void) {
    this.#home = home;
    this.#saw = saw;
  }

  /** Marks the job as running on its current host, and drops the report of its previous host. */
  settled(job: Job): void {
    this.sightings.delete(job.id);
    this.#settledAt.set(job.id, this.#home.clock.now());
  }

  forget(job: Job): void {
    this.#settledAt.delete(job.id);
    this.sightings.delete(job.id);
  }

  /** Starts one round of polls without waiting for the answers, and ends the jobs of failed hosts. */
  round(): void {
    const { contacts, table } = this.#home;
    contacts.see(this.#home.members());
    for (const member of this.#concerned()) void this.#ask(member);
    for (const job of table.live()) if (!this.#home.placing.has(job)) this.#judge(job);
    // A migration removes its own stale copies. The source's is marked before the commit, and must survive if that fails.
    for (const job of table.all()) if (job.owed.length > 0 && job.move === undefined) void this.#pay(job);
  }

  #concerned(): Set<string> {
    const { table, contacts } = this.#home;
    const holders = table
      .all()
      .flatMap((job) => [...(job.end === undefined ? [job.host] : []), ...job.owed.map(({ member }) => member)]);
    // Poll a member again when it returns from a long absence: it may still have guests that home has given up.
    const alive = new Set(contacts.members().flatMap(({ state, overlay }) => (state === 'alive' ? [overlay] : [])));
    for (const member of this.#looked) if (!alive.has(member)) this.#looked.delete(member);
    const fresh = contacts.members().filter(({ state, overlay }) => state === 'alive' && !this.#looked.has(overlay));
    return new Set([...holders, ...fresh.map(({ overlay }) => overlay)]);
  }

  async #ask(member: string): Promise<void> {
    if (this.#asking.has(member)) return;
    this.#asking.add(member);
    const askedAt = this.#home.clock.now();
    try {
      const views = await this.#home.host(member).list();
      this.#looked.add(member);
      this.#compare(member, views, askedAt);
    } catch {
      void this.#awaitLife(member);
    } finally {
      this.#asking.delete(member);
    }
  }

  /** An overloaded host may miss every poll's timeout while its jobs run well, so keep one slow ping open to it. */
  async #awaitLife(member: string): Promise<void> {
    if (this.#awaited.has(member)) return;
    this.#awaited.add(member);
    try {
      await this.#home.signOfLife(member);
      this.#home.contacts.heardLate(member);
    } catch {
      // The next round handles the silence.
    } finally {
      this.#awaited.delete(member);
    }
  }

  async #pay(job: Job): Promise<void> {
    if (this.#paying.has(job.id)) return;
    this.#paying.add(job.id);
    try {
      await reapStaleCopies(this.#home, job);
    } catch (error) {
      this.#home.event('job.trouble', messageOf(error));
    } finally {
      this.#paying.delete(job.id);
    }
  }

  #compare(member: string, views: readonly GuestView[], askedAt: number): void {
    const { table, self } = this.#home;
    for (const job of table.live()) {
      if (job.host !== member || !this.#isSettled(job, askedAt)) continue;
      const view = views.find(({ ref }) => ref.id === job.id && ref.generation === job.generation);
      const before = this.sightings.get(job.id);
      if (view !== undefined) this.sightings.set(job.id, seenAt(this.#home.clock.now(), view, before));
      this.#conclude(job, view, before);
      if (view?.state === 'running') this.#saw(job, view);
    }
    for (const view of views) if (view.ref.home === self && this.#isStray(member, view)) void this.#clear(member, view);
  }

  #isSettled(job: Job, askedAt: number): boolean {
    const since = this.#settledAt.get(job.id);
    return job.state === 'running' && job.move === undefined && since !== undefined && since < askedAt;
  }

  #conclude(job: Job, view: GuestView | undefined, before: GuestView | undefined): void {
    const { contacts } = this.#home;
    if (view === undefined) this.#end(job, `${contacts.name(job.host)} no longer has the job`);
    // Wait for a second `over` report, because the host's own exit notification may still be in transit.
    else if (view.state === 'over' && before?.state === 'over') this.#end(job, '');
  }

  #judge(job: Job): void {
    const { contacts } = this.#home;
    const name = contacts.name(job.host);
    const fate = contacts.fate(job.host);
    const silent = contacts.lifelessMs(job.host);
    if (fate === 'rebooted') this.#end(job, `its host ${name} was rebooted`);
    else if (fate === 'left') this.#end(job, `its host ${name} left the cluster`);
    else if (silent >= job.wish.lostTtlMs)
      this.#end(job, `its host ${name} has been silent for ${Math.round(silent / 1000)} s`);
  }

  #end(job: Job, text: string): void {
    const end = { status: text === '' ? undefined : 125, text };
    void endJob(this.#home, job, end).catch((error: unknown) => this.#home.event('job.trouble', messageOf(error)));
  }

  #isStray(member: string, { ref }: GuestView): boolean {
    const job = this.#home.table.get(ref.id);
    if (job === undefined) return true;
    const current = job.end === undefined && job.host === member && job.generation === ref.generation;
    const coming = job.move?.to === member && job.move.generation === ref.generation;
    const owed = job.owed.some((one) => one.member === member && one.generation === ref.generation);
    return !current && !coming && !owed;
  }

  async #clear(member: string, { ref, uid }: GuestView): Promise<void> {
    const { host, access, event, contacts } = this.#home;
    event('job.stray', `${contacts.name(member)} has a guest that is not in this home's journal`, { ...ref });
    const gone = await host(member)
      .discard(ref)
      .then(
        () => true,
        () => false,
      );
    await access.stray(member, { uid, gid: uid, groups: [] }, gone);
  }
}

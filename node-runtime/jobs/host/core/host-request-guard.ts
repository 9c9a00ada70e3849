// Authorises the requests that homes send to a host, and rejects those that arrive too late.
import { PlumpError } from '../../../common/base/errors.ts';
import { type GuestExit, type GuestRef, type LaneOffer, laneRef } from '../../../common/model/job/guest.ts';
import type { HostOps } from '../../../common/model/job/guest-ops.ts';

/** Size of each history. Older entries can be dropped because no request is delayed that long. */
const MAX_HISTORY = 20_000;

/**
 * Wraps a host's operations so that each home reaches only its own guests and a delayed request does no harm. A
 * discarded copy stays discarded, and the remaining steps of an aborted migration are refused.
 */
export class HostRequestGuard {
  readonly #ops: HostOps;
  readonly #closed: (home: string) => string | undefined;
  readonly #discarded = new Set<string>();
  /** The last aborted migration of each guest. */
  readonly #aborted = new Map<string, number>();
  /** The last migration of each guest that has begun. */
  readonly #begun = new Map<string, number>();

  /** The copies for which a lane was kept, each with the result of its reservation once its start has been requested. */
  readonly #lanes = new Map<string, Promise<void> | undefined>();

  /** @param closed returns the reason if this member accepts no guests from that home now */
  constructor(ops: HostOps, closed: (home: string) => string | undefined) {
    this.#ops = ops;
    this.#closed = closed;
  }

  /** Returns the operations as seen by the member with this overlay address. */
  for(sender: string): HostOps {
    const ops = this.#ops;
    const ifOwner = async <T>(ref: GuestRef, action: () => Promise<T>): Promise<T> => {
      if (ref.home !== sender) throw new PlumpError('PLUMP_DENIED', `only the home of job ${ref.id} may control it`);
      return action();
    };
    const ifNotDiscarded = <T>(ref: GuestRef, action: () => Promise<T>) =>
      ifOwner(ref, async () => {
        if (this.#discarded.has(guestKey(ref))) throw discardedError(ref);
        return action();
      });
    const ifNotAborted = <T>(ref: GuestRef, move: number, action: () => Promise<T>) =>
      ifNotDiscarded(ref, async () => {
        if (move <= (this.#aborted.get(guestKey(ref)) ?? 0)) throw migrationEndedError(ref, move);
        evictOldest(this.#begun);
        this.#begun.set(guestKey(ref), move);
        return action();
      });
    // The check is repeated at `restore`: the migration can still abort, and the guest would die with a leaving host.
    const ifAccepting = <T>(ref: GuestRef, action: () => Promise<T>) =>
      ifNotDiscarded(ref, async () => {
        const closed = this.#closed(sender);
        if (closed !== undefined) throw new PlumpError('PLUMP_REFUSED', closed);
        return action();
      });
    // A reservation may wait for its address, and its discard may come meanwhile.
    const reserve: HostOps['reserve'] = async (ref, want) => {
      await ifAccepting(ref, () => ops.reserve(ref, want));
      if (!this.gone(ref)) return;
      await ops.discard(ref);
      throw discardedError(ref);
    };
    return {
      reserve,
      start: async (ref, spec, token, want) => {
        await ifOwner(ref, async () => this.#reserveOnce(ref, want && (() => reserve(ref, want))));
        return await ifNotDiscarded(ref, () => ops.start(ref, spec, token));
      },
      cantmove: (ref) => ifNotDiscarded(ref, () => ops.cantmove(ref)),
      scan: (ref) => ifNotDiscarded(ref, () => ops.scan(ref)),
      dropHold: (ref) => ifNotDiscarded(ref, () => ops.dropHold(ref)),
      libraries: (ref) => ifNotDiscarded(ref, () => ops.libraries(ref)),
      prepare: (ref, ...rest) => ifAccepting(ref, () => ops.prepare(ref, ...rest)),
      link: (ref, to) => ifNotAborted(ref, to.generation, () => ops.link(ref, to)),
      precopy: (ref, to) => ifNotAborted(ref, to.generation, () => ops.precopy(ref, to)),
      quiet: (ref, move) => ifNotAborted(ref, move, () => ops.quiet(ref, move)),
      dump: (ref, to) => ifNotAborted(ref, to.generation, () => ops.dump(ref, to)),
      send: (ref, to) => ifNotAborted(ref, to.generation, () => ops.send(ref, to)),
      restore: (ref, ...rest) => ifAccepting(ref, () => ops.restore(ref, ...rest)),
      go: (ref) => ifNotDiscarded(ref, () => ops.go(ref)),
      signal: (ref, ...rest) => ifNotDiscarded(ref, () => ops.signal(ref, ...rest)),
      nice: (ref, nice) => ifNotDiscarded(ref, () => ops.nice(ref, nice)),
      steer: (ref, traits) => ifNotDiscarded(ref, () => ops.steer(ref, traits)),
      resume: (ref, move) => ifNotDiscarded(ref, () => this.#resume(ref, move)),
      discard: (ref, lane) => ifOwner(ref, () => this.#discard(ref, lane)),
      list: async () => (await ops.list()).filter(({ ref }) => ref.home === sender),
    };
  }

  /**
   * Only the first request to start a copy in a kept lane may reserve it. Once one was refused, home starts the job
   * elsewhere, so neither a delayed request nor one after the guest's removal may create a guest.
   */
  #reserveOnce(ref: GuestRef, reserve: (() => Promise<void>) | undefined): Promise<void> | undefined {
    const key = guestKey(ref);
    if (this.#lanes.has(key)) this.#lanes.set(key, this.#lanes.get(key) ?? reserve?.() ?? Promise.resolve());
    return this.#lanes.get(key);
  }

  async #resume(ref: GuestRef, move: number): Promise<void> {
    // A delayed abort must not resume a guest that is already in a later migration.
    if (move < (this.#begun.get(guestKey(ref)) ?? 0)) throw migrationEndedError(ref, move);
    evictOldest(this.#aborted);
    this.#aborted.set(guestKey(ref), Math.max(move, this.#aborted.get(guestKey(ref)) ?? 0));
    await this.#ops.resume(ref, move);
  }

  async #discard(ref: GuestRef, lane: LaneOffer | undefined): Promise<GuestExit> {
    evictOldest(this.#discarded);
    this.#discarded.add(guestKey(ref));
    this.#lanes.delete(guestKey(ref));
    const exit = await this.#ops.discard(ref, lane);
    if (lane === undefined || exit.isLaneKept !== true) return exit;
    evictOldest(this.#lanes);
    this.#lanes.set(guestKey(laneRef(ref.home, lane)), undefined);
    return exit;
  }

  /** Returns true if this copy was discarded, in which case its images must be refused. */
  gone(ref: GuestRef): boolean {
    return this.#discarded.has(guestKey(ref));
  }
}

/** The error for a request about a copy that has been discarded. */
export function discardedError({ id, generation }: GuestRef): PlumpError {
  return new PlumpError('PLUMP_REFUSED', `job ${id} generation ${generation} was already discarded`);
}

function migrationEndedError({ id }: GuestRef, move: number): PlumpError {
  return new PlumpError('PLUMP_REFUSED', `migration ${move} of job ${id} has already ended`);
}

export function guestKey({ home, id, generation }: GuestRef): string {
  return `${home} ${id} ${generation}`;
}

/** Makes space for one more entry by dropping the oldest. */
function evictOldest(history: Set<string> | Map<string, unknown>): void {
  const [oldest] = history.size < MAX_HISTORY ? [] : history.keys();
  if (oldest !== undefined) history.delete(oldest);
}

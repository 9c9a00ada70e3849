// Decides how long a host keeps a user's files after the last job, so that the next job starts with warm mounts.
import type { Clock } from '../../../../common/base/clock.ts';
import type { GrantedAccess } from '../../../../common/model/job/guest-ops.ts';
import type { JobUser } from '../../../../common/model/job/job-spec.ts';
import type { HomeDeps } from '../home-deps.ts';

/** A member that has, or may still have, home's files mounted as one user. */
export interface Lease {
  readonly member: string;
  readonly user: JobUser;
  /** Missing if an earlier agent made the grant. */
  access?: GrantedAccess;
  /** False after a job whose end is not confirmed, and once the host's time to rest is over. */
  mayLinger: boolean;
  /** A signal has ended the last job, so the host rests at once. */
  isCutShort?: boolean;
  /** When the last job went, on the monotonic clock. */
  idleSince: number | undefined;
}

export interface LingerDeps extends Pick<HomeDeps, 'confinements'> {
  readonly clock: Clock;
  /** The setting `linger`. */
  lingerMs(): number;
  /** Whether the member is alive and not suspect. */
  isAlive(member: string): boolean;
  /** Aborts when the agent stops. */
  readonly stop: AbortSignal;
}

/** How often a linger is checked for a silent host, an unmounted disk and a changed setting. */
const CHECK_INTERVAL_MS = 1000;
/** After the linger, the host has no access, and keeps only its cache for this long. */
const REST_MS = 3_600_000;

/** Only home's clock and home's own observations count. Nothing that a host says prolongs a linger. */
export class Linger {
  readonly #deps: LingerDeps;
  readonly #onChange: (lease: Lease) => Promise<void>;
  readonly #watched = new Set<Lease>();

  constructor(deps: LingerDeps, onChange: (lease: Lease) => Promise<void>) {
    this.#deps = deps;
    this.#onChange = onChange;
  }

  /** Call this when the member has no live job of the user. Returns what it keeps nevertheless. */
  stateOf(lease: Lease): 'granted' | 'resting' | 'fenced' {
    lease.idleSince ??= this.#deps.clock.now();
    lease.mayLinger &&=
      this.#deps.lingerMs() > 0 && this.#remainingMs(lease) + REST_MS > 0 && this.#deps.isAlive(lease.member);
    lease.mayLinger &&= this.#deps.confinements?.isCurrent(lease.user) !== false;
    if (!lease.mayLinger) return 'fenced';
    if (!this.#watched.has(lease)) this.#watch(lease);
    return this.#remainingMs(lease) > 0 && lease.isCutShort !== true ? 'granted' : 'resting';
  }

  #remainingMs({ idleSince = 0 }: Lease): number {
    return idleSince + this.#deps.lingerMs() - this.#deps.clock.now();
  }

  #watch(lease: Lease): void {
    this.#watched.add(lease);
    const remainingMs = this.#remainingMs(lease);
    this.#deps.clock.after(remainingMs > 0 ? Math.min(CHECK_INTERVAL_MS, remainingMs) : CHECK_INTERVAL_MS, () => {
      this.#watched.delete(lease);
      if (lease.idleSince === undefined || this.#deps.stop.aborted) return;
      // A server keeps its disk in use, so it must not outlast an unmount at home.
      lease.mayLinger &&= lease.access?.isCurrent() === true;
      if (this.stateOf(lease) !== 'granted') void this.#onChange(lease);
    });
  }
}

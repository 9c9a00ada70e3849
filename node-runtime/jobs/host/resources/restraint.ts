// What a host imposes on a guest for the sake of its owner: a share of the CPU limit, the lowest priority, a freeze.
import { existsSync, rmSync, symlinkSync } from 'node:fs';
import type { GuestPaths } from '../../../common/model/job/guest-paths.ts';
import type { GuestRecord } from '../core/guest-record.ts';
import type { CgroupLimits, GuestCgroup } from '../linux/guest-cgroup.ts';

/** The link in a guest's directory that points to its cgroup while it is frozen. It outlives the agent. */
export const FROZEN_LINK = 'frozen';
const LOWEST_PRIORITY = 19;

interface RestrainedGuest {
  readonly record: Pick<GuestRecord, 'state'>;
  readonly paths: Pick<GuestPaths, 'folder'>;
  readonly cgroup: Pick<GuestCgroup, 'directory' | 'freeze' | 'thaw' | 'adjust'>;
  /** They include this restraint. */
  readonly limits: CgroupLimits;
}

/** Only a running guest is frozen or adjusted. In the other states its cgroup belongs to the start or migration. */
export class Restraint {
  readonly #guest: RestrainedGuest;
  /** The guest's share of the CPU limit, where 100 is one CPU. It takes effect with {@link apply}. */
  cpuPercent: number | undefined;
  /** The guest has the lowest priority. It takes effect with {@link apply}. */
  yields = false;
  /** Its home is away, so it has the lowest priority and holds no slot. It takes effect with {@link apply}. */
  isOrphan = false;
  /** The guest has outgrown this member, and must not run on until it has left. */
  isHeld = false;
  #applied: string | undefined;
  #isSeized: (() => boolean) | undefined;

  constructor(guest: RestrainedGuest, cpuPercent: number | undefined) {
    this.#guest = guest;
    this.cpuPercent = cpuPercent;
  }

  /** The lowest nice value that the guest may have away from home. */
  get minNice(): number {
    return this.yields || this.isOrphan ? LOWEST_PRIORITY : 0;
  }

  /** Returns the smaller of the job's own CPU limit and its share, as a part of its limits. */
  cpuLimit(own: number | undefined): Pick<CgroupLimits, 'cpuPercent'> {
    return this.cpuPercent === undefined ? {} : { cpuPercent: Math.min(this.cpuPercent, own ?? Infinity) };
  }

  /** Writes a change to the cgroup. Returns false if that has to wait until the guest runs. */
  apply(): boolean {
    const { record, cgroup } = this.#guest;
    const wanted = `${this.cpuPercent} ${this.minNice}`;
    if (this.#applied === wanted) return true;
    if (record.state !== 'running') return false;
    cgroup.adjust(this.#guest.limits);
    this.#applied = wanted;
    return true;
  }

  /** Freezes the guest if that is possible now. The caller repeats the call for as long as it should be frozen. */
  freeze(): void {
    const { record, cgroup } = this.#guest;
    if (record.state !== 'running' || this.#isSeized?.() === true || existsSync(this.#link)) return;
    symlinkSync(cgroup.directory, this.#link);
    cgroup.freeze();
  }

  /** Undoes {@link freeze}, also that of an earlier agent. */
  thaw(): void {
    if (!existsSync(this.#link)) return;
    this.#guest.cgroup.thaw();
    rmSync(this.#link, { force: true });
  }

  /**
   * Keeps the guest thawed for CRIU, which runs code inside its tasks, until the result is disposed.
   * @param isSeized returns false once CRIU has released the tasks, so that they may be frozen again
   */
  thawedFor(isSeized: () => boolean): Disposable {
    this.thaw();
    this.#isSeized = isSeized;
    return { [Symbol.dispose]: () => void (this.#isSeized = undefined) };
  }

  get #link(): string {
    return `${this.#guest.paths.folder}/${FROZEN_LINK}`;
  }
}

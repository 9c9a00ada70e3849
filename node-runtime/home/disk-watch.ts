import type { Clock } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import type { Log } from '../base/log.ts';
import type { MountEntry } from '../linux/mount-table.ts';

/** What is watched, and how disks are written out. */
export interface DiskWatchDeps {
  /** Whether jobs of this home run: only they keep a disk in use that was unmounted. */
  busy(): boolean;
  mounts(): readonly MountEntry[];
  /** All file systems, as sync(1). */
  sync(): Promise<unknown>;
  readonly clock: Clock;
  readonly log: Log;
}

const POLL_INTERVAL_MS = 1000;

/** A disk, stick or partition, and none of the copies that jobs use. */
function isDisk({ path, source }: MountEntry): boolean {
  return source.startsWith('/dev/') && !path.startsWith('/run/');
}

/**
 * Jobs have home's mounts, too, so a disk that is unmounted at home lives on until they end. What was written to it is to be on it all the
 * same: people pull sticks out when `umount` has come back.
 */
export class DiskWatch implements Disposable {
  readonly #deps: DiskWatchDeps;
  #seen: ReadonlySet<string> = new Set();
  #due = false;
  /** One at a time: a file system that does not answer holds it up for good. */
  #syncing = false;
  #timer: Disposable;

  constructor(deps: DiskWatchDeps) {
    this.#deps = deps;
    this.#timer = deps.clock.after(POLL_INTERVAL_MS, () => this.#look());
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }

  #look(): void {
    const { clock, busy, mounts } = this.#deps;
    this.#timer = clock.after(POLL_INTERVAL_MS, () => this.#look());
    const before = this.#seen;
    const now = busy() ? mounts().filter(isDisk) : [];
    this.#seen = new Set(now.map(({ device }) => device));
    this.#due ||= now.length > 0 && [...before].some((device) => !this.#seen.has(device));
    if (this.#due && !this.#syncing) void this.#writeOut();
  }

  async #writeOut(): Promise<void> {
    const { sync, log } = this.#deps;
    this.#due = false;
    this.#syncing = true;
    await sync().catch((error: unknown) => log.warn('cannot sync the file systems', { error: messageOf(error) }));
    this.#syncing = false;
  }
}

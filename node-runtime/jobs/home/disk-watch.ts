// Syncs the file systems when a disk is unmounted at home while jobs still keep it in use.
import type { Clock } from '../../common/base/clock.ts';
import { messageOf } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import { pollAfter } from '../../common/base/paced-polls.ts';
import { isRuntimeState } from '../../common/model/runtime-state.ts';
import type { MountEntry } from '../../system/linux/files/mount-table.ts';

export interface DiskWatchDeps {
  /** Whether this home has jobs. Without jobs, umount flushes the disk itself. */
  busy(): boolean;
  mounts(): readonly MountEntry[];
  /** Flushes all file systems, like sync(1). */
  sync(): Promise<unknown>;
  readonly clock: Clock;
  readonly log: Log;
}

const POLL_INTERVAL_MS = 1000;

/** Whether this is a block device's mount, and not one of the bind mounts below /run that jobs use. */
function isDisk({ path, source }: MountEntry): boolean {
  return source.startsWith('/dev/') && !isRuntimeState(path);
}

/**
 * Jobs have copies of home's mounts, so an unmounted disk stays in use until they end, and `umount` does not flush it.
 * Users pull out a USB stick as soon as `umount` returns, so its data must be written promptly.
 */
export class DiskWatch implements Disposable {
  readonly #deps: DiskWatchDeps;
  #seen: ReadonlySet<string> = new Set();
  #due = false;
  /** Only one sync runs at a time, because an unresponsive file system blocks it forever. */
  #syncing = false;
  #timer: Disposable;

  constructor(deps: DiskWatchDeps) {
    this.#deps = deps;
    this.#timer = pollAfter(deps.clock, POLL_INTERVAL_MS, () => this.#poll());
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }

  #poll(): void {
    const { clock, busy, mounts } = this.#deps;
    this.#timer = pollAfter(clock, POLL_INTERVAL_MS, () => this.#poll());
    const before = this.#seen;
    const now = busy() ? mounts().filter(isDisk) : [];
    this.#seen = new Set(now.map(({ device }) => device));
    this.#due ||= now.length > 0 && [...before].some((device) => !this.#seen.has(device));
    if (this.#due && !this.#syncing) void this.#sync();
  }

  async #sync(): Promise<void> {
    const { sync, log } = this.#deps;
    this.#due = false;
    this.#syncing = true;
    await sync().catch((error: unknown) => log.warn('cannot sync the file systems', { error: messageOf(error) }));
    this.#syncing = false;
  }
}

// Prevents this machine from suspending while jobs or other PCs depend on it.
import { spawn } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import path from 'node:path';
import type { Clock } from '../../common/base/clock.ts';
import { pollAfter } from '../../common/base/paced-polls.ts';
import { readText } from './files/read-text.ts';

/** An inhibitor lock of systemd-logind. Disposing it releases the lock. */
export interface Inhibitor extends Disposable {
  /** Replaces the lock. @param what as for `systemd-inhibit --what` */
  hold(what: string): void;
}

export interface StayAwakeDeps {
  busy(): boolean;
  isOnBattery(): boolean;
  openInhibitor(): Inhibitor;
  readonly clock: Clock;
}

const POLL_INTERVAL_MS = 5000;
/** logind suspends a closed laptop as soon as the lock is gone, so the lock must outlast the gaps between jobs. */
const LINGER_MS = 60_000;

/**
 * logind ignores a `sleep` lock when the lid is closed, so the lid has a lock of its own. That one is held only on mains
 * power, because a laptop in a bag must sleep. A user can still suspend the machine after confirming in the desktop.
 */
export class StayAwake implements Disposable {
  readonly #deps: StayAwakeDeps;
  #inhibitor: Inhibitor | undefined;
  #held: string | undefined;
  #busyAt = Number.NEGATIVE_INFINITY;
  #timer: Disposable | undefined;

  constructor(deps: StayAwakeDeps) {
    this.#deps = deps;
    this.#poll();
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    this.#release();
  }

  #poll(): void {
    const { clock, busy, isOnBattery, openInhibitor } = this.#deps;
    this.#timer = pollAfter(clock, POLL_INTERVAL_MS, () => this.#poll());
    if (busy()) this.#busyAt = clock.now();
    if (clock.now() - this.#busyAt > LINGER_MS) return this.#release();
    const what = isOnBattery() ? 'sleep' : 'sleep:handle-lid-switch';
    if (what !== this.#held) (this.#inhibitor ??= openInhibitor()).hold(what);
    this.#held = what;
  }

  #release(): void {
    this.#inhibitor?.[Symbol.dispose]();
    this.#inhibitor = this.#held = undefined;
  }
}

/** Takes the lock that one line of input names, and holds it until the next line or the end of the input. */
const KEEPER = `while read -r what; do
  systemd-inhibit --what="$what" --who=PlumpOS --why="$1" --mode=block sh -c 'read -r _; :' || exit
done`;

/**
 * The lock is held by a shell that has this process's present rights, so it can be changed after this process has
 * dropped root. It ends with this process. Without systemd nothing is held.
 */
export function openInhibitor(why: string): Inhibitor {
  if (!existsSync('/run/systemd/system')) return { hold() {}, [Symbol.dispose]() {} };
  const keeper = spawn('/bin/sh', ['-c', KEEPER, 'plumpos-stay-awake', why], {
    cwd: '/',
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  keeper.on('error', () => {}).unref();
  keeper.stdin?.on('error', () => {});
  let release = '';
  return {
    hold(what) {
      keeper.stdin?.write(`${release}${what}\n`);
      release = '\n';
    },
    [Symbol.dispose]: () => void keeper.stdin?.end(),
  };
}

/** Whether the machine's own battery discharges while no charger is plugged in. @param sysfs replaced in tests */
export function isOnBattery(sysfs: string = '/sys/class/power_supply'): boolean {
  const read = (supply: string, file: string) => readText(path.join(sysfs, supply, file)).trim();
  // The battery of a mouse has the scope Device.
  const supplies = (existsSync(sysfs) ? readdirSync(sysfs) : []).filter((name) => read(name, 'scope') !== 'Device');
  const isCharger = (name: string) => read(name, 'type') !== 'Battery' && Number(read(name, 'online')) > 0;
  return !supplies.some(isCharger) && supplies.some((name) => read(name, 'status') === 'Discharging');
}

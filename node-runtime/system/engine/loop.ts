// The event loop: waits in poll(2), and runs timers, descriptor callbacks, ticks and promise reactions.
import { EINTR } from './constants.ts';
import { systemError } from './errors.ts';
import { errno, host, libc } from './host.ts';

const CLOCK_MONOTONIC = 1;
const [POLLIN, POLLOUT] = [1, 4];
const MAX_DELAY_MS = 2 ** 31 - 1;
const startedAt = libc.engine_microseconds(CLOCK_MONOTONIC);

/** Monotonic milliseconds since the start of the process. */
export function now(): number {
  return (libc.engine_microseconds(CLOCK_MONOTONIC) - startedAt) / 1000;
}

/** The pending timers, the next one last. */
const timers: Timer[] = [];

/** The object that setTimeout, setInterval and setImmediate return. */
export class Timer {
  dueAt = 0;
  isReferenced = true;
  #isPending = false;
  #isClosed = false;
  readonly #action: () => void;
  readonly #delayMs: number;
  readonly #repeats: boolean;

  constructor(action: () => void, delayMs: number, repeats: boolean) {
    this.#action = action;
    this.#delayMs = delayMs;
    this.#repeats = repeats;
    this.refresh();
  }

  refresh(): this {
    if (this.#isClosed) return this;
    this.#unschedule();
    this.dueAt = now() + this.#delayMs;
    let [low, high] = [0, timers.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((timers[middle] as Timer).dueAt > this.dueAt) low = middle + 1;
      else high = middle;
    }
    timers.splice(low, 0, this);
    this.#isPending = true;
    return this;
  }

  fire(): void {
    if (this.#repeats) this.refresh();
    else this.#unschedule();
    this.#action();
  }

  close(): void {
    this.#isClosed = true;
    this.#unschedule();
  }

  ref(): this {
    this.isReferenced = true;
    return this;
  }

  unref(): this {
    this.isReferenced = false;
    return this;
  }

  #unschedule(): void {
    if (this.#isPending) timers.splice(timers.lastIndexOf(this), 1);
    this.#isPending = false;
  }
}

/** Like Node.js, treats a delay that is too short, too long or not a number as 1 ms. */
export function timerDelay(ms: number | undefined): number {
  return ms !== undefined && ms >= 1 && ms <= MAX_DELAY_MS ? ms : 1;
}

/** The watchers that wait for something, and the array for poll(2), which is rebuilt after a change. */
const watchers = new Set<Watcher>();
let polled: { readonly list: readonly Watcher[]; readonly fds: Int32Array } | undefined;

/** Calls back while a descriptor is ready. An error or a hang-up counts as ready, so the next call reports it. */
export class Watcher {
  readonly fd: number;
  isReferenced = true;
  #readable: (() => void) | undefined;
  #writable: (() => void) | undefined;

  constructor(fd: number) {
    this.fd = fd;
  }

  get events(): number {
    return (this.#readable ? POLLIN : 0) | (this.#writable ? POLLOUT : 0);
  }

  onReadable(action: (() => void) | undefined): void {
    const before = this.events;
    this.#readable = action;
    this.#update(before);
  }

  onWritable(action: (() => void) | undefined): void {
    const before = this.events;
    this.#writable = action;
    this.#update(before);
  }

  stop(): void {
    this.onReadable(undefined);
    this.onWritable(undefined);
  }

  dispatch(ready: number): void {
    if ((ready & ~POLLIN) !== 0) this.#writable?.();
    if ((ready & ~POLLOUT) !== 0) this.#readable?.();
  }

  #update(before: number): void {
    if (this.events === before) return;
    polled = undefined;
    if (this.events === 0) watchers.delete(this);
    else watchers.add(this);
  }
}

let ticks: (() => void)[] = [];
const rejections = new Map<object, unknown>();

export function nextTick<A extends unknown[]>(action: (...args: A) => void, ...args: A): void {
  ticks.push(args.length === 0 ? action : () => action(...args));
}

/** Runs what Node.js runs between two callbacks, and throws the reason of a rejection that nothing has handled. */
function settle(): void {
  do {
    while (ticks.length > 0) {
      const batch = ticks;
      ticks = [];
      for (const tick of batch) tick();
    }
    host.runJobs();
  } while (ticks.length > 0);
  if (rejections.size > 0) throw rejections.values().next().value;
}

/** Timers that these callbacks set wait for the next round, so that they cannot starve the descriptors. */
function runTimers(): void {
  const limit = now();
  for (let next = timers.at(-1); next !== undefined && next.dueAt < limit; next = timers.at(-1)) {
    next.fire();
    settle();
  }
}

function poll(): void {
  if (polled === undefined) {
    const list = [...watchers];
    // A struct pollfd has the descriptor, then 16 bits of requested and 16 bits of returned events.
    const fds = new Int32Array(2 * list.length);
    list.forEach((watcher, index) => {
      fds[2 * index] = watcher.fd;
      fds[2 * index + 1] = watcher.events;
    });
    polled = { list, fds };
  }
  const { list, fds } = polled;
  const next = timers.at(-1);
  let count = libc.poll(fds, list.length, next === undefined ? -1 : Math.max(0, Math.ceil(next.dueAt - now())));
  if (count < 0 && errno[0] !== EINTR) throw systemError('poll');
  for (let index = 0; count > 0; index++) {
    const ready = (fds[2 * index + 1] as number) >>> 16;
    if (ready === 0) continue;
    count--;
    list[index]?.dispatch(ready);
    settle();
  }
}

function isAlive(): boolean {
  for (const watcher of watchers) if (watcher.isReferenced) return true;
  return timers.some((timer) => timer.isReferenced);
}

/** Runs `main` and then the loop, until nothing is left to wait for. An uncaught exception ends the loop. */
export function runLoop(main: () => void): void {
  host.trackRejections((promise, reason, isHandled) => {
    if (isHandled) rejections.delete(promise);
    else rejections.set(promise, reason);
  });
  main();
  settle();
  while (isAlive()) {
    poll();
    runTimers();
  }
}

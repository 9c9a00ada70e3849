// Slows all of the agent's polls down together on a slow PC, where they would otherwise starve its jobs and its replies.
import type { Clock } from './clock.ts';

/** The fraction of the time that all polls together may take. */
const SHARE = 0.04;
/** A member's load entry expires after ten periods, which limits how rarely it may be sent. */
const MAX_SLOWDOWN = 3;
/** The polls' share of the time is measured over this long. */
const WINDOW_MS = 5000;

/** Like `clock.after`, for periodic work that may run up to three times later on a slow PC. */
export function pollAfter(clock: Clock, ms: number, action: () => void): Disposable {
  return clock.poll === undefined ? clock.after(ms, action) : clock.poll(ms, action);
}

/** Returns a clock that measures its polls, and lengthens their intervals until they take no more than their share. */
export function withPacedPolls(clock: Clock): Clock {
  let slowdown = 1;
  let windowStart = clock.now();
  let busyMs = 0;

  const record = (startedAt: number) => {
    const now = clock.now();
    busyMs += now - startedAt;
    if (now - windowStart < WINDOW_MS) return;
    const share = busyMs / (now - windowStart);
    slowdown = Math.min(MAX_SLOWDOWN, Math.max(1, (slowdown * share) / SHARE));
    windowStart = now;
    busyMs = 0;
  };

  return {
    now: () => clock.now(),
    wall: () => clock.wall(),
    after: (ms, action) => clock.after(ms, action),
    poll: (ms, action) =>
      clock.after(ms * slowdown, () => {
        const startedAt = clock.now();
        action();
        record(startedAt);
      }),
  };
}

// Selects and formats the migration events that the monitors list.
import type { ClusterEvent } from '../model/event.ts';

/** Maximum number of migrations to list. It is more than any screen shows. */
export const MAX_MOVES = 100;

/** A home reports the migrations of its jobs, and a host reports guests that arrive or leave. */
const MOVES: ReadonlySet<string> = new Set(['job.moved', 'guest.came', 'guest.left']);

export function isMove({ type }: ClusterEvent): boolean {
  return MOVES.has(type);
}

/** One line for each of the latest migrations, with the time in the viewer's time zone. */
export function moveLines(events: readonly ClusterEvent[]): string[] {
  const moves = events.filter(isMove).slice(-MAX_MOVES);
  return moves.map(({ time, text }) => `${new Date(time).toTimeString().slice(0, 8)}  ${text}`);
}

import type { ClusterEvent } from './event.ts';

/** Moves that are kept: more than any picture shows. */
export const MAX_MOVES = 100;

/** Home tells of moves of its own jobs, hosts of guests that come from another member or leave for one. */
const MOVES: ReadonlySet<string> = new Set(['job.moved', 'guest.came', 'guest.left']);

export function isMove({ type }: ClusterEvent): boolean {
  return MOVES.has(type);
}

/** The newest moves among events, a line each, by the clock of whoever looks. */
export function moveLines(events: readonly ClusterEvent[]): string[] {
  const moves = events.filter(isMove).slice(-MAX_MOVES);
  return moves.map(({ time, text }) => `${new Date(time).toTimeString().slice(0, 8)}  ${text}`);
}

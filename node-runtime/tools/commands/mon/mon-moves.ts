// Follows the agent's migration events for `plumpos mon`.
import { setTimeout as wait } from 'node:timers/promises';
import type { AgentClient } from '../../client/agent-client.ts';
import { isMove, MAX_MOVES, moveLines } from '../../../common/display/moves.ts';

/** The delay before reconnecting to the agent. */
const RETRY_DELAY_MS = 1000;

/** Reports the recent migrations whenever they change, until the signal aborts. Reconnects if the agent restarts. */
export async function followMoves(
  agent: Pick<AgentClient, 'follow'>,
  signal: AbortSignal,
  changed: (moves: readonly string[]) => void,
): Promise<void> {
  while (!signal.aborted) {
    let moves: string[] = [];
    try {
      for await (const event of agent.follow(0, signal)) {
        if (!isMove(event)) continue;
        moves = [...moves, ...moveLines([event])].slice(-MAX_MOVES);
        changed(moves);
      }
    } catch {
      // The poll for members already reports an unreachable agent.
    }
    await pause(RETRY_DELAY_MS, signal);
  }
}

/** Sleeps, and returns early when the signal aborts. */
export async function pause(ms: number, signal: AbortSignal): Promise<void> {
  await wait(ms, undefined, { signal }).catch(() => {});
}

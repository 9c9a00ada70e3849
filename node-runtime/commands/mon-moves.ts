import { setTimeout as wait } from 'node:timers/promises';
import type { AgentClient } from '../client/agent-client.ts';
import { isMove, MAX_MOVES, moveLines } from '../model/moves.ts';

/** An agent that went may be back so soon (ms). */
const RETRY_DELAY_MS = 1000;

/** Tells of the moves so far, and again with each that happens, until the signal aborts; an agent that was started anew is followed again. */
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
      // That nobody answers is seen by the question for members.
    }
    await pause(RETRY_DELAY_MS, signal);
  }
}

/** Ends early when the signal aborts. */
export async function pause(ms: number, signal: AbortSignal): Promise<void> {
  await wait(ms, undefined, { signal }).catch(() => {});
}

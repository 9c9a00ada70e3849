// Repeats a request while the agent restarts, since it keeps its jobs.
import { existsSync, statfsSync } from 'node:fs';
import { systemClock } from '../../common/base/clock.ts';
import { PlumpError } from '../../common/base/errors.ts';
import { retryUntil } from '../../common/base/poll-until.ts';
import { PATHS } from '../../common/model/paths.ts';
import { AGENT_AWAY_MS, isInsideJob } from './agent-client.ts';

const RETRY_DELAY_MS = 1000;
const FUSE_MAGIC = 0x6573_5546;

/** Fails at once on a machine where no agent has run, and in a job that has left its home. */
export function retryWhileAgentRestarts<T>(request: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  const isAway = (error: unknown) =>
    error instanceof PlumpError && ['PLUMP_NO_AGENT', 'PLUMP_BUSY'].includes(error.code) && canReturn();
  return retryUntil(request, isAway, {
    clock: systemClock(),
    intervalMs: RETRY_DELAY_MS,
    timeoutMs: AGENT_AWAY_MS,
    signal,
  });
}

/** A job on homefs sees the socket of its home, but cannot connect to it. */
function canReturn(): boolean {
  if (!isInsideJob()) return existsSync(PATHS.run);
  return existsSync(PATHS.innerSocket) && statfsSync(PATHS.spool).type !== FUSE_MAGIC;
}

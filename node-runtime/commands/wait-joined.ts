// Polls the agent after `plumpos join` until it is in the cluster.
import { PlumpError } from '../base/errors.ts';
import { agentClient } from '../client/agent-client.ts';
import type { Status } from '../model/status.ts';
import { systemClock } from '../base/clock.ts';
import { type Polling, pollUntil } from '../base/poll-until.ts';

const POLL_INTERVAL_MS = 300;
const MIGRATION_TEST_WAIT_MS = 10_000;

/** Waits briefly for the agent's test of CRIU, which starts after joining. Returns the newest status in any case. */
export async function waitMigrationTested(joined: Status, signal: AbortSignal): Promise<Status> {
  if (joined.migration?.state !== 'untested') return joined;
  const agent = agentClient();
  let status = joined;
  const isTested = async () => (status = await agent.status().catch(() => joined)).migration?.state !== 'untested';
  await pollUntil(isTested, polling(MIGRATION_TEST_WAIT_MS, signal));
  return status;
}

function polling(timeoutMs: number, signal: AbortSignal): Polling {
  return { clock: systemClock(), intervalMs: POLL_INTERVAL_MS, timeoutMs, signal };
}

/**
 * Waits until this machine's agent is in the cluster.
 * @throws PlumpError PLUMP_TIMEOUT with the texts of the failing checks.
 */
export async function waitJoined(seconds: number, signal: AbortSignal): Promise<Status> {
  let last: Status | undefined;
  const agent = agentClient();
  const statusIfJoined = async () => {
    last = await agent.status().catch((error: unknown) => {
      if (error instanceof PlumpError && error.code === 'PLUMP_NO_AGENT') return undefined;
      throw error;
    });
    return last?.phase === 'joined' && last;
  };
  const joined = await pollUntil(statusIfJoined, polling(seconds * 1000, signal));
  if (joined !== undefined) return joined;
  const why = last?.checks.filter(({ ok }) => !ok).map(({ text }) => text) ?? ['the agent does not answer'];
  throw new PlumpError(
    'PLUMP_TIMEOUT',
    // Each reason has its own line, because it may end with a command to paste.
    `not in the cluster after ${seconds} s`,
    {
      hint: [
        ...why,
        "the agent keeps trying; 'plumpos status' shows its state, and docs/troubleshooting.md explains what to do",
      ].join('\n  '),
    },
  );
}

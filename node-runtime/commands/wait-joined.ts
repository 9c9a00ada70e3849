// Polls the agent after `plumpos join` until it is in the cluster.
import { setTimeout as wait } from 'node:timers/promises';
import { PlumpError } from '../base/errors.ts';
import { agentClient } from '../client/agent-client.ts';
import type { Status } from '../model/status.ts';

const POLL_INTERVAL_MS = 300;
const MIGRATION_TEST_WAIT_MS = 10_000;

/** Waits briefly for the agent's test of CRIU, which starts after joining. Returns the newest status in any case. */
export async function waitMigrationTested(joined: Status, signal: AbortSignal): Promise<Status> {
  const deadline = performance.now() + MIGRATION_TEST_WAIT_MS;
  const agent = agentClient();
  let status = joined;
  while (status.migration?.state === 'untested' && performance.now() < deadline) {
    await wait(POLL_INTERVAL_MS, undefined, { signal });
    status = await agent.status().catch(() => joined);
  }
  return status;
}

/**
 * Waits until this machine's agent is in the cluster.
 * @throws PlumpError PLUMP_TIMEOUT with the texts of the failing checks.
 */
export async function waitJoined(seconds: number, signal: AbortSignal): Promise<Status> {
  let last: Status | undefined;
  const agent = agentClient();
  for (let waited = 0; waited < seconds * 1000; waited += POLL_INTERVAL_MS) {
    signal.throwIfAborted();
    last = await agent.status().catch((error: unknown) => {
      if (error instanceof PlumpError && error.code === 'PLUMP_NO_AGENT') return undefined;
      throw error;
    });
    if (last?.phase === 'joined') return last;
    await wait(POLL_INTERVAL_MS, undefined, { signal });
  }
  const why = last?.checks.filter(({ ok }) => !ok).map(({ text }) => text) ?? ['the agent does not answer'];
  throw new PlumpError(
    'PLUMP_TIMEOUT',
    `not in the cluster after ${seconds} s: ${why.join('; ') || 'no reason is known'}`,
    {
      hint: "the agent keeps trying; 'plumpos status' shows its state, and docs/alone.md explains what to do",
    },
  );
}

// Waits until the membership of the lab's cluster has converged.

import { setTimeout as wait } from 'node:timers/promises';
import { PlumpError } from '#runtime/base/errors.ts';
import type { NodeView } from '#runtime/model/member.ts';
import { PATHS } from '#runtime/model/paths.ts';
import type { Machine } from './machine.ts';
import type { Lab } from './room.ts';

const POLL_INTERVAL_MS = 500;
const MAX_POLL_INTERVAL_MS = 5000;

/**
 * Waits until all members see each other as alive. Machines that have left or are cut off are ignored.
 * @throws PlumpError PLUMP_LAB on timeout, naming a member and the peers that it does not see.
 */
export async function waitForConvergence(lab: Lab, timeoutMs: number, signal: AbortSignal): Promise<void> {
  if (lab.hasCutPairs) return;
  const end = performance.now() + timeoutMs;
  for (;;) {
    const start = performance.now();
    const problem = findMissingPeers(await viewsOf(lab.machines.filter(isReachable)));
    if (problem === undefined) return;
    if (performance.now() > end)
      throw new PlumpError('PLUMP_LAB', `the lab's machines did not form one cluster: ${problem}`);
    // A slow machine needs a second for one answer. It would miss its probes if it were asked without a pause.
    const pauseMs = Math.min(MAX_POLL_INTERVAL_MS, Math.max(POLL_INTERVAL_MS, 3 * (performance.now() - start)));
    await wait(pauseMs, undefined, { signal });
  }
}

function isReachable({ state, fault, stranger }: Machine): boolean {
  return state === 'running' && fault === undefined && !stranger;
}

/** Maps each machine to the members that it sees as alive. Machines that are not members are left out. */
async function viewsOf(machines: readonly Machine[]): Promise<ReadonlyMap<string, ReadonlySet<string>>> {
  const views = machines.map(async (machine) => [machine.name, await seenBy(machine)] as const);
  return new Map((await Promise.all(views)).filter(([name, seen]) => seen.has(name)));
}

async function seenBy(machine: Machine): Promise<ReadonlySet<string>> {
  const answer = await machine
    .requirePower()
    .channel.request(PATHS.agentSocket, '/v1/nodes', { timeoutMs: 20_000 })
    .catch(() => undefined);
  if (answer?.status !== 200) return new Set();
  const nodes = JSON.parse(answer.body) as readonly NodeView[];
  return new Set(nodes.filter(({ state }) => state === 'alive').map(({ name }) => name));
}

function findMissingPeers(views: ReadonlyMap<string, ReadonlySet<string>>): string | undefined {
  for (const [name, seen] of views) {
    const missing = [...views.keys()].filter((other) => !seen.has(other));
    if (missing.length > 0) return `${name} does not see ${missing.join(', ')}`;
  }
  return undefined;
}

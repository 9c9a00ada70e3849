// Waits until the membership of the lab's cluster has converged.

import { setTimeout as wait } from 'node:timers/promises';
import { PlumpError } from '#runtime/common/base/errors.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { PATHS } from '#runtime/common/model/paths.ts';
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
  let problem = await findProblem(lab);
  while (problem !== undefined) {
    const { machine, missing } = problem;
    if (performance.now() > end)
      throw new PlumpError(
        'PLUMP_LAB',
        `the lab's machines did not form one cluster: ${machine.name} does not see ${missing.join(', ')}`,
      );
    // Asking all machines would slow a large room down, so only the one that lags is asked until it has caught up.
    const start = performance.now();
    const seen = isReachable(machine) ? await seenBy(machine) : new Set<string>();
    // A slow machine needs a second for one answer. It would miss its probes if it were asked without a pause.
    const pauseMs = Math.min(MAX_POLL_INTERVAL_MS, Math.max(POLL_INTERVAL_MS, 3 * (performance.now() - start)));
    await wait(pauseMs, undefined, { signal });
    const isLagging = seen.size > 0 && missing.some((name) => isReachable(lab.machine(name)) && !seen.has(name));
    if (!isLagging) problem = await findProblem(lab);
  }
}

/** Returns the member that sees the fewest, unless all see all. Machines that are not members are left out. */
async function findProblem(lab: Lab): Promise<{ machine: Machine; missing: string[] } | undefined> {
  const views = lab.machines.filter(isReachable).map(async (machine) => ({ machine, seen: await seenBy(machine) }));
  const members = (await Promise.all(views)).filter(({ machine, seen }) => seen.has(machine.name));
  const names = members.map(({ machine }) => machine.name);
  return members
    .map(({ machine, seen }) => ({ machine, missing: names.filter((name) => !seen.has(name)) }))
    .filter(({ missing }) => missing.length > 0)
    .toSorted((a, b) => b.missing.length - a.missing.length)[0];
}

function isReachable({ state, fault, stranger }: Machine): boolean {
  return state === 'running' && fault === undefined && !stranger;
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

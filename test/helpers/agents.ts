// Kills the agents of lab machines, and installs agents with fault injection points.

import { bundle } from '#builder/steps/bundle-runtime.ts';
import { existsSync } from 'node:fs';
import path from 'node:path';
import type { LabUnderTest } from './lab.ts';

const root = path.resolve(import.meta.dirname, '../..');

/** Returns a shell script that kills a machine's agent. It retries, because the agent may be restarting. */
export function killAgent(isHead: boolean): string {
  const pid = isHead ? 'systemctl show -p MainPID --value plumpos' : 'cat /run/plumpos/agent.pid';
  return `until pid=$(${pid}) && [ "$pid" -gt 1 ] && kill -9 "$pid"; do sleep 0.5; done`;
}

/** Replaces the agents of running machines with a build that supports {@link failAt}. */
export async function faultyAgents(lab: LabUnderTest, names: readonly string[]): Promise<void> {
  const folder = lab.file('faulty-agents');
  if (!existsSync(folder)) await bundle(root, folder, true);
  for (const name of names) {
    await lab.ok('copy', path.join(folder, 'agent.cjs'), `${name}:/usr/lib/plumpos/agent.cjs`);
    await lab.on(name, 'sh', '-c', killAgent(name.startsWith('head')));
  }
}

export interface FaultPoint {
  /** A host operation on the calling side (`home.dump`) or on the host (`host.dump`). With `.done`, just after it. */
  readonly place: string;
  /**
   * `kill` the agent, cut the `power`, `hold` until {@link goOn}, `fail` the operation, or `criu SECONDS` to kill CRIU
   * that long after it starts.
   */
  readonly action: string;
}

/** Arms these fault points, each for one use, and clears all earlier ones. */
export async function failAt(lab: LabUnderTest, name: string, points: readonly FaultPoint[]): Promise<void> {
  const lines = points.map(({ place, action }) => `'${place} ${action}'`).join(' ');
  const arm = points.length === 0 ? '' : `printf '%s\\n' ${lines} >/run/plumpos/fault`;
  await lab.on(name, 'sh', '-c', `rm -f /run/plumpos/fault /run/plumpos/fault.*; ${arm}`);
}

/** Returns whether the agent has reached the fault point, or false if the machine is unreachable. */
export async function hasFailedAt(lab: LabUnderTest, name: string, place: string): Promise<boolean> {
  const { status } = await lab.exec(name, ['grep', '-qsxF', place, '/run/plumpos/fault.done']);
  return status === 0;
}

/** Resumes an agent that is paused at a `hold` point. */
export async function goOn(lab: LabUnderTest, name: string): Promise<void> {
  await lab.on(name, 'touch', '/run/plumpos/fault.go');
}

// Kills the agents, relays and CRIUs of lab machines, and installs agents with fault injection points.

import { bundle } from '#builder/steps/programs/bundle-runtime.ts';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { LabUnderTest } from './lab.ts';

const root = path.resolve(import.meta.dirname, '../../..');
const GO_FILE = '/run/plumpos/fault.go';

/** Returns a shell script that signals a machine's agent. It retries, because the agent may be restarting. */
export function signalAgent(isHead: boolean, signal: string): string {
  const pid = isHead ? 'systemctl show -p MainPID --value plumpos' : 'cat /run/plumpos/agent.pid';
  return `until pid=$(${pid}) && [ "$pid" -gt 1 ] && kill -${signal} "$pid"; do sleep 0.5; done`;
}

/**
 * Returns a shell script that kills a machine's agent. It waits up to 10 s for the process to be gone, because until
 * then its socket accepts connections that get no answer.
 */
export function killAgent(isHead: boolean): string {
  return `${signalAgent(isHead, 'KILL')}; for _ in $(seq 100); do [ -e /proc/$pid ] || break; sleep 0.1; done`;
}

/** A shell script that kills a machine's relay. It retries, because the relay may be restarting. */
export const KILL_RELAY = 'until pid=$(pidof relay) && kill -9 $pid; do sleep 0.2; done';

/** The runners and the waiting sandboxes have the same name. Only a sandbox is PID 1 of a namespace. */
const killShims = (test: string) => `for pid in $(pidof shim); do
  if grep -qs runner /proc/$pid/cmdline && ${test} '^NSpid:.*[[:space:]]1$' /proc/$pid/status; then kill -9 $pid; fi
done; true`;

/** Shell scripts that kill the runners of all lanes on a machine, or their waiting sandboxes. */
export const KILL_RUNNERS = { runners: killShims('! grep -qs'), sandboxes: killShims('grep -qs') } as const;

export interface CriuKill {
  readonly command: 'pre-dump' | 'dump' | 'restore';
  /** The time from the start of CRIU's work. */
  readonly afterSeconds: number;
  /** How long to wait for such a CRIU. */
  readonly waitSeconds: number;
  /** Whether to resume the agent from a `hold` point once the kill is prepared. */
  readonly resumes?: boolean;
}

/** Kills the next CRIU on a machine. @returns the id of its job, or undefined if none was still at work in time */
export async function killCriu(lab: LabUnderTest, name: string, kill: CriuKill): Promise<string | undefined> {
  const script = readFileSync(path.join(root, 'test/fixtures/soak/kill-criu.sh'), 'utf8');
  const args = [
    kill.command,
    kill.afterSeconds.toFixed(3),
    `${kill.waitSeconds}`,
    kill.resumes ? GO_FILE : '/dev/null',
  ];
  const { stdout } = await lab.exec(name, ['sh', '-c', script, 'sh', ...args]);
  return /^\/run\/plumpos\/guests\/([^/]+)-\d+\//.exec(stdout)?.[1];
}

/** Returns the last lines of a machine's agent log and the states of its guests, or nothing if it is off. */
export async function agentLog(lab: LabUnderTest, name: string, lines: number): Promise<string> {
  const log = name.startsWith('head')
    ? `journalctl -u plumpos -o cat -n ${lines}`
    : `tail -n ${lines} /run/plumpos/agent.log`;
  const states = `grep -Hos '"state":"[a-z]*"' /run/plumpos/guests/*/record.json`;
  const read = lab.exec(name, ['sh', '-c', `${log}; ${states}`], AbortSignal.timeout(60_000));
  return (await read.catch(() => ({ stdout: '' }))).stdout;
}

/** The bundle of the agent with fault points, which is made once per process. */
let faultyBundle: Promise<Buffer> | undefined;

/** Replaces the agents of running machines with a build that supports {@link failAt}. */
export async function faultyAgents(lab: LabUnderTest, names: readonly string[]): Promise<void> {
  const [folder, file] = [lab.file('faulty-agents'), lab.file('faulty-agent.cjs')];
  faultyBundle ??= bundle(root, folder, true).then(() => readFileSync(path.join(folder, 'agent.cjs')));
  writeFileSync(file, await faultyBundle);
  for (const name of names) {
    await lab.ok('copy', file, `${name}:/usr/lib/plumpos/agent.cjs`);
    await lab.on(name, 'sh', '-c', killAgent(name.startsWith('head')));
  }
}

export interface FaultPoint {
  /** A host operation on the calling side (`home.dump`) or on the host (`host.dump`). With `.done`, just after it. */
  readonly place: string;
  /** `kill` the agent, `hold` until {@link goOn}, or `fail` the operation. */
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
  await lab.on(name, 'touch', GO_FILE);
}

// Drives a lab from a test through the same `plumpos lab` commands that users run.

import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { inspect } from 'node:util';
import { execa } from 'execa';
import { labVerb } from '#builder/commands/lab.ts';
import type { MachineView } from '#builder/lab/control/room-answers.ts';
import { runProgram } from '#runtime/common/cli/cli.ts';
import { VERSION } from '#runtime/common/base/version.ts';
import type { ClusterEvent } from '#runtime/common/model/event.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { type AgentAnswer, AgentLines } from './agent-lines.ts';
import { type Ended, labExec } from './lab-exec.ts';
import { imageFolder } from './delayed-image.ts';

export type { Ended } from './lab-exec.ts';

const root = path.resolve(import.meta.dirname, '../../..');
/** A safety net for commands that hang. No test or part of a soak takes this long on any machine. */
const LIMIT_SECONDS = 14_400;
const POLL_INTERVAL_MS = 1000;
/** A native lab is usually ready much sooner, so its polls begin at this interval and back off. */
const FIRST_NATIVE_POLL_MS = 40;
const WAIT_SECONDS = 180;

export const CAN_RUN_NATIVE = process.getuid?.() === 0;

/** The options of `lab up` for a test that needs no boot and no pre-copy: a native lab, or these without root. */
export function nativeOr(...virtualOptions: string[]): string[] {
  return CAN_RUN_NATIVE ? ['--native'] : virtualOptions;
}

/** The `plumpos lab` commands that only send a request to the lab process. */
const IN_PROCESS_COMMANDS = new Set(['list', 'add', 'copy', 'cut', 'mend', 'speed', 'link', 'kill', 'off', 'start']);

interface AskOptions {
  readonly user?: string;
  readonly body?: unknown;
}

/** A lab in a private directory, so that it can run beside others. Disposing it stops the lab. */
export class LabUnderTest implements AsyncDisposable {
  readonly #scratch = mkdtempSync(path.join(os.tmpdir(), 'plumpos-test-'));
  readonly folder: string;
  /** True for an existing lab, which is left running. */
  readonly kept: boolean;
  /** True if its machines are containers. {@link up} sets it; for an existing lab, the caller does. */
  isNative = false;
  readonly #watchdog: ChildProcess;
  readonly #signal: AbortSignal | undefined;
  readonly #agents: AgentLines;

  /**
   * @param kept the directory of a lab that is already running.
   * @param signal aborts every operation on the lab.
   */
  constructor(kept?: string, signal?: AbortSignal) {
    this.#signal = signal;
    this.kept = kept !== undefined;
    this.folder = kept ?? path.join(this.#scratch, 'lab');
    this.#agents = new AgentLines(this.folder);
    // A request that the agent never answers would otherwise outlast the signal.
    signal?.addEventListener('abort', () => this.hangUp(), { once: true });
    this.#watchdog = startWatchdog(this.#scratch, path.join(this.#scratch, 'lab'));
  }

  /** Returns a path in the test's temporary directory. */
  file(name: string): string {
    return path.join(this.#scratch, name);
  }

  /** Starts `plumpos lab` with these arguments, for this lab. */
  start(
    args: readonly string[],
    options: { input?: string | Uint8Array; stdin?: 'pipe'; cancelSignal?: AbortSignal } = {},
  ) {
    return execa(path.join(root, 'plumpos'), ['lab', ...args], {
      cwd: root,
      env: { PLUMPOS_LAB: this.folder },
      reject: false,
      timeout: LIMIT_SECONDS * 1000,
      stripFinalNewline: false,
      forceKillAfterDelay: 60_000,
      ...(this.#signal === undefined ? {} : { cancelSignal: this.#signal }),
      ...(options.input === undefined ? { stdin: 'ignore' as const } : {}),
      ...options,
    });
  }

  /** Runs `plumpos lab` and waits for it to exit. */
  async run(args: readonly string[], input?: string | Uint8Array): Promise<Ended> {
    if (input === undefined && IN_PROCESS_COMMANDS.has(args[0] ?? '')) return await this.#runHere(args);
    const end = await this.start(args, input === undefined ? {} : { input });
    this.#signal?.throwIfAborted();
    return { status: end.exitCode ?? -1, stdout: end.stdout, stderr: end.stderr };
  }

  /** Runs the command in this process. On a busy machine, starting Node.js takes seconds of CPU time from the lab. */
  async #runHere(args: readonly string[]): Promise<Ended> {
    const output = { stdout: '', stderr: '' };
    const status = await runProgram({ verbs: [labVerb], examples: [], version: VERSION }, ['lab', ...args], {
      out: (text) => void (output.stdout += text),
      err: (line) => void (output.stderr += `${line}\n`),
      env: { ...process.env, PLUMPOS_LAB: this.folder },
      cwd: root,
      interactive: false,
      terminal: false,
      signal: this.#signal ?? new AbortController().signal,
    });
    this.#signal?.throwIfAborted();
    return { status, ...output };
  }

  /** Runs `plumpos lab` and returns its stdout. @throws if it fails */
  async ok(...args: string[]): Promise<string> {
    const { status, stdout, stderr } = await this.run(args);
    if (status !== 0) throw new Error(`plumpos lab ${args.join(' ')} ended with ${status}: ${stderr}${stdout}`);
    return stdout;
  }

  /** `lab up` with the image under test. */
  async up(...args: string[]): Promise<readonly MachineView[]> {
    const iso = path.join(await imageFolder(this.file('image')), 'plumpos.iso');
    this.isNative = args.includes('--native');
    return JSON.parse(await this.ok('up', ...args, '--iso', iso, '--json')) as MachineView[];
  }

  /** Runs a command on a machine and returns its trimmed stdout. @throws if it fails */
  async on(name: string, ...command: string[]): Promise<string> {
    const { status, stdout, stderr } = await this.exec(name, command);
    if (status !== 0) throw new Error(`${command.join(' ')} on ${name} ended with ${status}: ${stderr}${stdout}`);
    return stdout.trim();
  }

  /** Runs a program on a machine until it exits or the signal aborts. */
  exec(machine: string, argv: readonly string[], signal = this.#signal): Promise<Ended> {
    return labExec({ folder: this.folder, machine, argv, seconds: LIMIT_SECONDS, signal });
  }

  /** Runs a shell script as a user, in that user's home directory. It opens no systemd session, which is slow. */
  as(name: string, user: string, script: string): Promise<Ended> {
    const become = name.startsWith('head')
      ? ['setpriv', `--reuid=${user}`, `--regid=${user}`, '--init-groups', 'env', `HOME=/home/${user}`, `USER=${user}`]
      : ['su', user, '-s'];
    return this.exec(name, [...become, '/bin/sh', '-c', `cd; ${script}`]);
  }

  async list(): Promise<readonly MachineView[]> {
    return JSON.parse(await this.ok('list', '--json')) as MachineView[];
  }

  /** Queries the agent of a head as a user. The request is a POST if it has a body. */
  ask(machine: string, path: string, { user = 'root', body }: AskOptions = {}): Promise<AgentAnswer> {
    return this.#agents.ask({ machine, user, path, body });
  }

  /** Like {@link ask}, but returns only the body. @throws if the agent answers with an error */
  async answer(machine: string, path: string, options: AskOptions = {}): Promise<unknown> {
    const { status, body: answer } = await this.ask(machine, path, options);
    if (status !== 200)
      throw new Error(`the agent of ${machine} answered ${path} with ${status} ${JSON.stringify(answer)}`);
    return answer;
  }

  /** Stops the proxies that {@link answer} uses on the heads. The next request starts a new one. */
  hangUp(): void {
    this.#agents[Symbol.dispose]();
  }

  /** The members as one of them sees them, sorted by name. */
  async nodes(name: string): Promise<readonly NodeView[]> {
    const nodes = (await (name.startsWith('head')
      ? this.answer(name, '/v1/nodes')
      : this.on(name, 'plumpos', 'nodes', '--json').then(JSON.parse))) as NodeView[];
    return nodes.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** `NAME STATE` of the members as one of them sees them. */
  async states(name: string): Promise<readonly string[]> {
    return (await this.nodes(name)).map((node) => `${node.name} ${node.state}`);
  }

  /** {@link states} once they equal `states`. @throws on timeout */
  async settle(name: string, states: readonly string[]): Promise<readonly string[]> {
    return this.until(
      () => this.states(name),
      (seen) => seen.join() === states.join(),
    );
  }

  /** Returns the events of a member after the sequence number `seq`. */
  async events(name: string, seq = 0): Promise<readonly ClusterEvent[]> {
    if (name.startsWith('head')) return (await this.answer(name, `/v1/events?after=${seq}`)) as ClusterEvent[];
    const lines = (await this.on(name, 'plumpos', 'events', '--json')).split('\n').filter((line) => line !== '');
    return lines.map((line) => JSON.parse(line) as ClusterEvent).filter((event) => event.seq > seq);
  }

  /** Polls until `isDone` accepts a value, and returns that value. @throws on timeout, with the last value */
  async until<T>(read: () => Promise<T>, isDone: (value: T) => boolean, seconds = WAIT_SECONDS): Promise<T> {
    // Created before the first await, so that its stack shows the caller.
    const error = new Error('timed out');
    const value = await this.poll(read, isDone, seconds);
    if (isDone(value)) return value;
    const condition = String(isDone).replace(/\s+/g, ' ');
    error.message = `timed out after ${seconds} s waiting for ${condition}; last value: ${inspect(value, { depth: 4 })}`;
    throw error;
  }

  /** Like {@link until}, but returns the last value on timeout. The caller must check the result. */
  async poll<T>(read: () => Promise<T>, isDone: (value: T) => boolean, seconds = WAIT_SECONDS): Promise<T> {
    const end = performance.now() + seconds * 1000;
    for (let pauseMs = this.isNative ? FIRST_NATIVE_POLL_MS : POLL_INTERVAL_MS; ; pauseMs *= 1.4) {
      const value = await read();
      if (isDone(value) || performance.now() > end) return value;
      await this.pause(Math.min(pauseMs, POLL_INTERVAL_MS));
    }
  }

  async pause(ms: number): Promise<void> {
    await wait(ms, undefined, this.#signal === undefined ? {} : { signal: this.#signal });
  }

  /** Returns what remains of the lab on this machine: its directory and the processes that name it. */
  leftovers(): readonly string[] {
    const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
    const own = pids.filter((pid) => commandOf(pid).includes(this.folder)).map((pid) => `${pid} ${commandOf(pid)}`);
    return existsSync(this.folder) ? [...own, this.folder] : own;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.hangUp();
    if (!this.kept && existsSync(this.folder)) await this.run(['down']);
    rmSync(this.#scratch, { recursive: true, force: true });
    this.#watchdog.stdin?.end();
  }
}

/** Starts a watchdog that stops the lab when this process exits in any way, because a lab outlives its starter. */
function startWatchdog(scratch: string, folder: string): ChildProcess {
  const script = 'read -r line; [ ! -e "$PLUMPOS_LAB" ] || "$1" lab down; rm -rf "$2"';
  const args = ['-c', script, 'sh', path.join(root, 'plumpos'), scratch];
  const env = { ...process.env, PLUMPOS_LAB: folder };
  const watchdog = spawn('sh', args, { detached: true, stdio: ['pipe', 'ignore', 'ignore'], env });
  watchdog.unref();
  return watchdog;
}

function commandOf(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'latin1').replaceAll('\0', ' ');
  } catch {
    return '';
  }
}

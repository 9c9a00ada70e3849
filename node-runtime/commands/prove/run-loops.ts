// Runs a group of loops, and records their times, hosts and results.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { setTimeout as wait } from 'node:timers/promises';
import type { AgentClient } from '../../client/agent-client.ts';
import type { ClusterEvent } from '../../model/event.ts';
import { asUser, type RunAs } from '../who-runs.ts';

/** The options of `plumpos run`, or a start as an ordinary process that the balancer may or may not capture. */
export type LoopStart = readonly string[] | 'plain' | 'plain, held';

/** The outcome of one loop. */
export interface LoopRun {
  /** The names of the members on which it ran, in order. */
  readonly ran: readonly string[];
  readonly seconds: number;
  readonly right: boolean;
  /** Describes the failure, if there was one. */
  readonly wrong?: string;
}

/** The outcome of loops that were started together. */
export interface PhaseRun {
  /** From the start of the first to the end of the last. */
  readonly seconds: number;
  readonly moves: number;
  readonly jobs: readonly LoopRun[];
}

/** The loops to run, and the user who runs them. */
export interface LoopDeps {
  readonly agent: Pick<AgentClient, 'events'> & { readonly jobs: Pick<AgentClient['jobs'], 'list'> };
  readonly as: RunAs;
  /** The name of this member, on which an ordinary process runs. */
  readonly home?: string;
  /** Returns a loop's command line, which contains `name`. */
  command(name: string): readonly string[];
  /** The expected output of each loop. */
  readonly result: string;
  /** Terminates the loops. */
  readonly signal: AbortSignal;
}

const POLL_INTERVAL_MS = 1000;
/** A loop that survives SIGTERM for this long is killed. */
const KILL_GRACE_MS = 10_000;

/**
 * Starts all loops at once and waits for them to end.
 * @param phase a prefix for the loops' names that is unique to this run.
 * @throws the signal's reason, after all loops have ended.
 */
export async function runLoops(phase: string, starts: readonly LoopStart[], deps: LoopDeps): Promise<PhaseRun> {
  const { agent, signal } = deps;
  const before = (await agent.events()).at(-1)?.seq ?? 0;
  signal.throwIfAborted();
  const begun = performance.now();
  const since = () => (performance.now() - begun) / 1000;
  const loops = starts.map((options, k) => new Loop(`${phase}-${k + 1}`, options, deps, since));
  let finished = false;
  const ended = Promise.all(loops.map((loop) => loop.ended)).finally(() => (finished = true));
  ended.catch(() => {});
  try {
    while (!finished) {
      await Promise.race([ended, wait(POLL_INTERVAL_MS)]);
      signal.throwIfAborted();
      if (!finished)
        for (const job of await agent.jobs.list()) loops.find(({ name }) => isNamed(job.argv, name))?.see(job);
    }
    const seconds = Math.max(...(await ended));
    const moves = (await agent.events(before)).filter(({ type }) => type === 'job.moved');
    const jobs = loops.map((loop) => loop.run(moves));
    return { seconds, moves: jobs.reduce((sum, { ran }) => sum + Math.max(0, ran.length - 1), 0), jobs };
  } finally {
    await Promise.all(loops.map((loop) => loop.stop()));
  }
}

/** The arguments before the loop's own. */
export function wrapperOf(start: LoopStart): string[] {
  if (start === 'plain') return [];
  return start === 'plain, held' ? ['env', 'PLUMPOS_NOMIG=1'] : ['plumpos', 'run', ...start, '--no-tty', '--'];
}

function isNamed(argv: readonly string[], name: string): boolean {
  return argv.includes(`loop=${name}`);
}

/** One loop and its process, which may be a deputy. */
class Loop {
  readonly name: string;
  /** Resolves to the elapsed seconds when the loop ends, whether or not it succeeded. */
  readonly ended: Promise<number>;
  readonly #child: ChildProcess;
  readonly #result: string;
  #pid: number | undefined;
  #first: string | undefined;
  #seconds = 0;
  #wrong: string | undefined;

  constructor(name: string, start: LoopStart, { as, home, command, result }: LoopDeps, since: () => number) {
    this.name = name;
    this.#result = result;
    if (typeof start === 'string') this.#first = home;
    const { file, args, options } = asUser(as, [...wrapperOf(start), ...command(name)]);
    const child = spawn(file, args, { ...options, cwd: '/', stdio: ['ignore', 'pipe', 'pipe'] });
    this.#child = child;
    this.ended = this.#awaitExit(text(child.stdout), text(child.stderr), since);
  }

  /** Records the loop's pid and first host from the job list. */
  see({ pid, host }: { readonly pid: number; readonly host: string }): void {
    this.#pid = pid;
    if (host !== '') this.#first ??= host;
  }

  /** @param moves the migration events of the run. */
  run(moves: readonly ClusterEvent[]): LoopRun {
    const own = moves.flatMap(({ fields }) => (fields['pid'] === this.#pid ? [fields] : []));
    const ran = [own[0]?.['from'] ?? this.#first, ...own.map(({ to }) => to)].filter(
      (name) => typeof name === 'string',
    );
    const wrong = this.#wrong;
    return { ran, seconds: this.#seconds, right: wrong === undefined, ...(wrong === undefined ? {} : { wrong }) };
  }

  /** Terminates the loop if it still runs, and waits for its end. */
  async stop(): Promise<void> {
    const { exitCode, signalCode, pid } = this.#child;
    if (pid === undefined || exitCode !== null || signalCode !== null) return;
    this.#child.kill('SIGTERM');
    const kill = setTimeout(() => this.#child.kill('SIGKILL'), KILL_GRACE_MS);
    await this.ended.catch(() => {});
    clearTimeout(kill);
  }

  async #awaitExit(out: Promise<string>, err: Promise<string>, since: () => number): Promise<number> {
    const [stdout, stderr, [status, signal]] = await Promise.all([
      out,
      err,
      once(this.#child, 'close') as Promise<[number | null, string | null]>,
    ]);
    this.#seconds = since();
    const lastError = stderr.trim().split('\n').at(-1) ?? '';
    if (status !== 0) this.#wrong = `ended with ${status ?? signal}${lastError === '' ? '' : `: ${lastError}`}`;
    else if (stdout.trim() !== this.#result)
      this.#wrong = `printed '${stdout.trim().slice(0, 40)}' instead of ${this.#result}`;
    return this.#seconds;
  }
}

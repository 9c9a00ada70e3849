// Checks the command line of `plumpos batch` and connects the parts of a batch to this process.
import { existsSync, readFileSync } from 'node:fs';
import { EXIT, PlumpError } from '../../base/errors.ts';
import type { Io } from '../../base/verb.ts';
import { type AgentClient, agentClient } from '../../client/agent-client.ts';
import { findNode } from '../../model/find-node.ts';
import { isLiving, type NodeView } from '../../model/member.ts';
import { ArgumentLists, splitCommandLine } from './argument-lists.ts';
import { CommandTemplate } from './command-template.ts';
import { hasFailed, JobLog } from './job-log.ts';
import { JobRunner } from './job-runner.ts';
import { Output } from './output.ts';
import { Progress } from './progress.ts';
import { Batch, type BatchParts } from './run-batch.ts';

export interface BatchOptions {
  readonly retries: number;
  readonly joblog: string | undefined;
  readonly resume: boolean;
  readonly 'resume-failed': boolean;
  readonly 'keep-order': boolean;
  readonly null: boolean;
  readonly jobs: number | undefined;
  readonly 'dry-run': boolean;
  readonly mem: string | undefined;
  readonly needs: string | undefined;
  readonly only: string | undefined;
  readonly not: string | undefined;
}

type Plan = Pick<BatchParts, 'lists' | 'template' | 'log' | 'skipped'>;

/** A home runs at most 250 jobs, so more deputies would only wait. */
const MAX_WINDOW = 256;
const RECOUNT_MS = 10_000;
/** The status that a shell reports for a program that SIGPIPE ended. */
const SIGPIPE_STATUS = 141;

export async function batchCommand(options: BatchOptions, words: readonly string[], io: Io): Promise<number> {
  const { command, sources } = splitCommandLine(asBytes(words));
  const template = new CommandTemplate(command, sources.length, io.env);
  checkOptions(options);
  const agent = agentClient();
  const nodes = options['dry-run'] ? undefined : await checkedNodes(agent, options);
  using lists = new ArgumentLists(sources, options.null ? '\0' : '\n', () => stdinOf(io));
  await using log = await openLog(options);
  const skipped: Plan['skipped'] = (seq, text) => {
    const earlier = log?.earlier(seq, text);
    return earlier !== undefined && options['resume-failed'] && hasFailed(earlier) ? undefined : earlier;
  };
  const plan = { lists, template, log, skipped };
  if (nodes === undefined) return await printCommands(plan, io);
  const progress = new Progress();
  try {
    await runJobs({ ...plan, progress }, options, { agent, nodes }, io);
  } finally {
    for (const line of progress.summary()) io.err(line);
  }
  io.signal.throwIfAborted();
  return progress.exitStatus;
}

async function runJobs(
  plan: Plan & Pick<BatchParts, 'progress'>,
  options: BatchOptions,
  cluster: { readonly agent: AgentClient; readonly nodes: readonly NodeView[] },
  io: Io,
): Promise<void> {
  const begun = performance.now();
  const bar = () => plan.progress.bar(plan.lists.count, performance.now() - begun);
  using output = new Output(process.stdout, process.stderr, io.interactive ? bar : undefined);
  const runOptions = (['mem', 'only', 'not', 'needs'] as const).flatMap((name) =>
    options[name] === undefined ? [] : [`--${name}=${options[name]}`],
  );
  const details = plan.log !== undefined;
  const runner = new JobRunner({ jobs: cluster.agent.jobs, runOptions, tries: options.retries, details });
  let size = windowFor(cluster.nodes);
  const recount = () => cluster.agent.nodes().then((nodes) => (size = windowFor(nodes)));
  const timer = setInterval(() => void recount().catch(() => {}), RECOUNT_MS);
  const window = () => Math.min(MAX_WINDOW, options.jobs ?? size);
  const batch = new Batch({ ...plan, runner, output, window, keepOrder: options['keep-order'] });
  const stop = () => batch.stop();
  // This process exits at once, and with status 0, if the reader of its output has gone.
  const exiting = (status: number) => void (process.exitCode = status || SIGPIPE_STATUS);
  io.signal.addEventListener('abort', stop, { once: true });
  process.on('exit', exiting);
  try {
    if (!io.signal.aborted) await batch.run();
  } finally {
    clearInterval(timer);
    io.signal.removeEventListener('abort', stop);
    process.off('exit', exiting);
  }
}

/** Two jobs for each CPU, so that one is already queued whenever a CPU becomes free. */
function windowFor(nodes: readonly NodeView[]): number {
  return 2 * nodes.filter(isLiving).reduce((sum, { cpus }) => sum + cpus, 1);
}

async function printCommands({ lists, template, skipped }: Plan, io: Io): Promise<number> {
  io.signal.addEventListener('abort', () => lists[Symbol.dispose](), { once: true });
  let seq = 0;
  for await (const args of lists) {
    const command = template.text({ args, seq: ++seq });
    if (skipped(seq, command) === undefined)
      await new Promise((resolve) => process.stdout.write(`${command}\n`, 'latin1', resolve));
  }
  io.signal.throwIfAborted();
  return EXIT.done;
}

/** Rejects once what would otherwise make every single job fail. */
function checkOptions({ joblog, resume, 'resume-failed': resumeFailed, mem }: BatchOptions): void {
  if ((resume || resumeFailed) && joblog === undefined)
    throw new PlumpError('PLUMP_USAGE', `--resume${resume ? '' : '-failed'} needs --joblog FILE`);
  if (mem !== undefined && !/^0*[1-9]\d{0,14}[KMGTk]?$/.test(mem))
    throw new PlumpError('PLUMP_USAGE', `--mem takes a size, as 512M or 2G, not '${mem}'`);
}

/** Returns the members. @throws PlumpError if no agent runs, or an option names an unknown member */
async function checkedNodes(agent: AgentClient, { only, not }: BatchOptions): Promise<readonly NodeView[]> {
  const nodes = await agent.nodes();
  for (const name of [only, not].flatMap((names) => names?.split(',') ?? [])) findNode(nodes, name);
  return nodes;
}

async function openLog(options: BatchOptions): Promise<JobLog | undefined> {
  const { joblog } = options;
  const resumes = options.resume || options['resume-failed'];
  if (joblog === undefined) return undefined;
  if (options['dry-run']) return resumes && existsSync(joblog) ? await JobLog.open(joblog, 'read') : undefined;
  return await JobLog.open(joblog, resumes ? 'keep' : 'replace');
}

function stdinOf(io: Io): NodeJS.ReadStream {
  if (process.stdin.isTTY)
    io.err('plumpos batch: reading one argument per line from the terminal; Ctrl-D ends the list');
  return process.stdin;
}

/** Returns the last words of this process's command line as byte strings. Node.js has replaced what is not UTF-8. */
function asBytes(words: readonly string[]): string[] {
  if (!words.some((word) => word.includes('\ufffd'))) return words.map((word) => Buffer.from(word).toString('latin1'));
  return readFileSync('/proc/self/cmdline', 'latin1')
    .split('\0')
    .slice(-words.length - 1, -1);
}

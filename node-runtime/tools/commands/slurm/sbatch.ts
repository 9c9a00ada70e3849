// sbatch: adds a job or an array to the user's store.
import { fstatSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { textOf } from '../../../common/base/byte-text.ts';
import { systemClock } from '../../../common/base/clock.ts';
import { withoutControls } from '../../../common/base/controls.ts';
import { EXIT } from '../../../common/base/errors.ts';
import { pollUntil } from '../../../common/base/poll-until.ts';
import type { Io } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import { retryWhileAgentRestarts } from '../../client/agent-restarts.ts';
import { ownDirectory, Store } from '../../client/store/store.ts';
import { checkIsText, ownSurroundings } from '../sweeps/surroundings.ts';
import { parseArray } from './array-indexes.ts';
import { readScript } from './batch-script.ts';
import { checkDependency, parseDependency } from './dependency.ts';
import { type Arguments, usage } from './getopt.ts';
import { readNeeds, runOptionsFor } from './job-needs.ts';
import { exportedVariables, submissionVariables } from './job-variables.ts';
import { IGNORED_OPTIONS, mergeOptions, SBATCH_OPTIONS, type SbatchOptions } from './sbatch-options.ts';
import { defineSlurmCommand } from './slurm-command.ts';
import { type Definition, type JobLaunch, readTasks, troubleOf } from './tasks.ts';

const POLL_INTERVAL_MS = 250;

export const sbatch = defineSlurmCommand({
  words: '[SCRIPT [ARGUMENT…]]',
  options: SBATCH_OPTIONS,
  stopAtWord: true,
  async run(args, io) {
    const { options, number } = await submit(args, io);
    announce(number, options, io);
    return options.wait === undefined ? EXIT.done : await waitFor(number, io);
  },
});

async function submit({ given, words: [name, ...args] }: Arguments<typeof SBATCH_OPTIONS>, io: Io) {
  const script = await readScript(name, given.wrap, io);
  const options = mergeOptions(given.wrap === undefined ? textOf(script.text) : '', io.env, given);
  if (given.wrap === undefined && options.wrap !== undefined) throw usage('--wrap belongs on the command line');
  const { comment: _comment, ...used } = options;
  checkIsText([io.cwd, ...args, ...Object.values(used)]);
  const needs = readNeeds(options);
  const array = options.array === undefined ? undefined : parseArray(options.array);
  const dependency = parseDependency(options.dependency ?? '');
  const [files, cancelsIfBlocked] = [filesOf(options), isChosen(options, 'kill-on-invalid-dep', 'yes', 'no')];
  ownDirectory();
  const agent = agentClient(io.signal);
  const runOptions = runOptionsFor(needs, options, await retryWhileAgentRestarts(() => agent.nodes(), io.signal));
  const indexes = array?.indexes ?? [null];
  const { first: number, user } = await retryWhileAgentRestarts(() => agent.takeNumbers(indexes.length), io.signal);
  const { cpus, memoryMB, minutes, warning } = needs;
  const definition: Definition = {
    name: options['job-name'] || script.name,
    user,
    directory: path.resolve(io.cwd, options.chdir ?? ''),
    command: script.file,
    cpus,
    memoryMB,
    runOptions,
    minutes,
    maxRunning: array?.maxRunning,
    dependency,
    cancelsIfBlocked,
    requeues: options.requeue !== undefined,
  };
  const own = ownSurroundings();
  const submission = { host: os.hostname().replace(/\..*/, ''), cwd: io.cwd, array };
  const env = {
    ...exportedVariables(own.env, options.export),
    ...submissionVariables(definition, needs, options, submission),
  };
  const launch: JobLaunch = { ...own, env, ...files, script: script.text, args, warning };
  using store = new Store();
  await store.submit(() => {
    if (dependency !== undefined) checkDependency(store, dependency);
    store.run('INSERT INTO jobs VALUES (?, ?, ?)', number, Date.now(), JSON.stringify(definition));
    store.addLaunch(number, launch);
    for (const [offset, index] of indexes.entries())
      store.run('INSERT INTO tasks (id, number, arrayIndex) VALUES (?, ?, ?)', number + offset, number, index);
  });
  return { options, number };
}

function filesOf(options: SbatchOptions): Pick<JobLaunch, 'input' | 'output' | 'error' | 'appends'> {
  const named = (pattern: string | undefined) =>
    pattern?.toLowerCase() === 'none' ? '/dev/null' : pattern || undefined;
  const output = named(options.output) ?? (options.array === undefined ? 'slurm-%j.out' : 'slurm-%A_%a.out');
  const appends = isChosen(options, 'open-mode', 'append', 'truncate');
  return { input: named(options.input) ?? '/dev/null', output, error: named(options.error) ?? output, appends };
}

function isChosen(options: SbatchOptions, name: keyof SbatchOptions, choice: string, usual: string): boolean {
  const value = options[name]?.toLowerCase() ?? usual;
  if (value !== choice && value !== usual) throw usage(`--${name} takes ${choice} or ${usual}, not '${options[name]}'`);
  return value === choice;
}

function announce(number: number, options: SbatchOptions, io: Io): void {
  const names = Object.keys(options).filter((name) => name in IGNORED_OPTIONS && options.quiet === undefined);
  const notice = `sbatch: PlumpOS ignores --${names.join(', --')}`;
  const line = options.parsable === undefined ? `Submitted batch job ${number}` : `${number}`;
  // batchtools reads both streams from one pipe and takes the fourth word, so the notice must follow a space.
  const isInline = names.length > 0 && options.parsable === undefined && sharesOnePipe();
  if (names.length > 0 && !isInline) io.err(notice);
  if (options.quiet === undefined || options.parsable !== undefined)
    io.out(isInline ? `${line} (${notice})\n` : `${line}\n`);
}

function sharesOnePipe(): boolean {
  const [out, err] = [fstatSync(1), fstatSync(2)];
  return !process.stdout.isTTY && out.dev === err.dev && out.ino === err.ino;
}

/** Returns the highest exit status of the job's tasks. One that has failed in another way counts as 1. */
async function waitFor(number: number, { signal, err }: Io): Promise<number> {
  using store = new Store();
  const told = new Set<string | undefined>();
  const hasEnded = () => {
    const trouble = store.trouble ?? troubleOf(store, number);
    if (trouble !== undefined && !told.has(trouble)) err(`sbatch: job ${number} waits: ${withoutControls(trouble)}`);
    told.add(trouble);
    return store.launchOf(number) === undefined;
  };
  await pollUntil(hasEnded, { clock: systemClock(), intervalMs: POLL_INTERVAL_MS, signal });
  const tasks = readTasks(store, 'number = ?', number);
  return tasks.reduce((highest, { state, status }) => Math.max(highest, state === 'COMPLETED' ? 0 : status || 1), 0);
}

// sbatch: adds a job or an array to the user's store.
import { fstatSync } from 'node:fs';
import path from 'node:path';
import { isatty } from 'node:tty';
import { textOf } from '../../../common/base/byte-text.ts';
import { systemClock } from '../../../common/base/clock.ts';
import { withoutControls } from '../../../common/base/controls.ts';
import { EXIT } from '../../../common/base/errors.ts';
import { pollUntil } from '../../../common/base/poll-until.ts';
import type { Io } from '../../../common/cli/verb.ts';
import { hidingLine, queriesJobs, submitsJobs } from '../../../common/guesses/submitting-script.ts';
import { C_CONSTANTS } from '../../../common/model/c-constants.ts';
import type { NodeView } from '../../../common/model/member/member.ts';
import { agentClient } from '../../client/agent-client.ts';
import { isInsideJob } from '../../client/agent-restarts.ts';
import { Store } from '../../client/store/store.ts';
import { checkIsText, ownSurroundings } from '../sweeps/surroundings.ts';
import { parseArray } from './array-indexes.ts';
import { readScript } from './batch-script.ts';
import { parseBegin } from './begin-time.ts';
import { checkDependency, parseDependency } from './dependency.ts';
import { filePath, type NamedTask } from './file-pattern.ts';
import { type Arguments, usage } from './getopt.ts';
import { homeName } from './home-name.ts';
import { ownDescription } from './job-directory.ts';
import { runOptionsFor, unknownExclusions, usableHome } from './job-members.ts';
import { hasOwnSize, readNeeds } from './job-needs.ts';
import { exportedVariables, submissionVariables } from './job-variables.ts';
import {
  checkForeignDirectives,
  mergeOptions,
  SBATCH_OPTIONS,
  type SbatchOptions,
  unreadDirectives,
} from './sbatch-options.ts';
import { defineSlurmCommand } from './slurm-command.ts';
import { sourcedFile } from './sourced-file.ts';
import { reachStore } from './store-in-job.ts';
import { checkJobFile, updateList } from './supervise/listed-files.ts';
import { type Definition, type JobLaunch, readTasks, troubleOf } from './tasks.ts';
import { IGNORED_OPTIONS } from './unused-options.ts';

const POLL_INTERVAL_MS = 250;

export const sbatch = defineSlurmCommand({
  words: '[SCRIPT [ARGUMENT…]]',
  options: SBATCH_OPTIONS,
  stopAtWord: true,
  async run(args, io) {
    const job = await readJob(args, io);
    const directory = await reachStore();
    const members = await agentClient(io.signal).nodes();
    const runOptions = placementOf(job, members);
    const { options } = job;
    const { ignored, missed } = noticesOf(job, members);
    const notice = [...ignored, ...missed].join('; ');
    const isTold = notice !== '' && options.quiet === undefined;
    if (options['test-only'] !== undefined) {
      io.err(`sbatch: the job is valid, and was not submitted${isTold ? ` (${notice})` : ''}`);
      return EXIT.done;
    }
    const logged = (isTold && hasReader()) || missed.length === 0 ? undefined : `sbatch: ${missed.join('; ')}`;
    const number = await submit({ ...job, notice: logged }, runOptions, directory, io);
    if (isTold && hasReader()) io.err(`sbatch: ${notice}`);
    if (options.parsable !== undefined) io.out(`${number}\n`);
    else if (options.quiet === undefined) io.out(`Submitted batch job ${number}\n`);
    return options.wait === undefined ? EXIT.done : await waitFor(number, directory, io);
  },
});

type CheckedJob = Awaited<ReturnType<typeof readJob>>;

async function readJob({ given, words: [name, ...args] }: Arguments<typeof SBATCH_OPTIONS>, io: Io) {
  const script = await readScript(name, given.wrap, io);
  const header = given.wrap === undefined ? textOf(script.text) : '';
  const options = mergeOptions(header, io.env, given);
  if (given.wrap === undefined && options.wrap !== undefined) throw usage('--wrap belongs on the command line');
  checkForeignDirectives(header, options);
  const cwd = path.resolve(io.cwd, options.chdir ?? '');
  const files = filesOf(options);
  checkIsText([
    io.cwd,
    ...args,
    ...Object.entries<string>(options).flatMap(([key, value]) => (key === 'comment' ? [] : value)),
  ]);
  const own = ownSurroundings();
  const env = exportedVariables(own.env, options.export);
  const read = (word: string) => sourcedFile(word, cwd, { ...env, PWD: cwd, SLURM_SUBMIT_DIR: io.cwd });
  const hiding = hidingLine(script.text, { discardsErrors: files.error === '/dev/null', read });
  if (hiding !== undefined)
    throw usage(
      `line ${hiding} of the script replaces PATH or sources a file that does, so Slurm's commands would not be found; add :$PATH to that assignment`,
    );
  return {
    script,
    args,
    options,
    submitsJobs: submitsJobs(script.text),
    queriesJobs: queriesJobs(script.text),
    unreadLines: unreadDirectives(header, options),
    needs: readNeeds(options),
    array: options.array === undefined ? undefined : parseArray(options.array),
    dependency: parseDependency(options.dependency ?? ''),
    begin: options.begin === undefined ? undefined : parseBegin(options.begin),
    files,
    cancelsIfBlocked: isChosen(options, 'kill-on-invalid-dep', 'yes', 'no'),
    cwd,
    umask: own.umask,
    env: {
      ...env,
      ...(hasOwnSize(options, given) && { [C_CONSTANTS.SLURM_OWN_SIZE_VARIABLE]: '1' }),
    },
  };
}

/** Only a job at home can submit or query others. An option, unlike a variable, is not passed on to them. */
function placementOf(job: CheckedJob, members: readonly NodeView[]): string[] {
  const home = job.submitsJobs || job.queriesJobs ? usableHome(job.needs, job.options, members, job) : undefined;
  return runOptionsFor(job.needs, { ...job.options, ...(home !== undefined && { nodelist: home }) }, members);
}

async function submit(
  job: CheckedJob & Pick<JobLaunch, 'notice'>,
  runOptions: readonly string[],
  directory: string,
  io: Io,
): Promise<number> {
  const { script, args, options, needs, array, dependency, files, umask, notice } = job;
  const indexes = array?.indexes ?? [null];
  const { first: number, user } = await agentClient(io.signal).takeNumbers(indexes.length);
  const outer = ownDescription();
  const definition: Definition = {
    name: options['job-name'] || script.name,
    user,
    directory: job.cwd,
    command: script.file,
    cpus: needs.cpus,
    tasks: needs.tasks,
    memoryMB: needs.memoryMB,
    runOptions,
    minutes: needs.minutes,
    // The jobs of an array have one name.
    maxRunning: dependency?.isSingleton === true ? 1 : array?.maxRunning,
    dependency,
    begin: job.begin,
    files,
    parent: outer && { number: outer.number, depth: (outer.definition.parent?.depth ?? 0) + 1 },
    submitsJobs: job.submitsJobs,
    cancelsIfBlocked: job.cancelsIfBlocked,
    requeues: options.requeue !== undefined,
    refusesRequeue: options['no-requeue'] !== undefined,
  };
  await checkFiles(files, { id: number, number, arrayIndex: indexes[0] ?? null, definition });
  const submission = { host: homeName(), cwd: io.cwd, array };
  const env = { ...job.env, ...submissionVariables(definition, needs, options, submission) };
  const launch: JobLaunch = { umask, env, ...files, script: script.text, args, warning: needs.warning, notice };
  using store = new Store(directory);
  await store.submit(() => {
    if (dependency !== undefined) checkDependency(store, dependency);
    store.run('INSERT INTO jobs VALUES (?, ?, ?)', number, Date.now(), JSON.stringify(definition));
    store.addLaunch(number, launch);
    const addTask = 'INSERT INTO tasks (id, number, arrayIndex, isHeld) VALUES (?, ?, ?, ?)';
    const isHeld = Number(options.hold !== undefined);
    for (const [offset, index] of indexes.entries()) store.run(addTask, number + offset, number, index, isHeld);
  });
  return number;
}

/** The supervisor checks them again at each start. A confined job cannot submit others. */
async function checkFiles(files: CheckedJob['files'], first: NamedTask): Promise<void> {
  if (isInsideJob() || !(await updateList())) return;
  for (const name of ['input', 'output', 'error'] as const)
    checkJobFile(filePath(files[name], first), name !== 'input');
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

/** `ignored` cannot change a result. `missed` may be a mistake, so the job's log has it if nobody has read it. */
function noticesOf({ options, unreadLines }: CheckedJob, members: readonly NodeView[]) {
  const names = Object.keys(options).flatMap((name) => (name in IGNORED_OPTIONS ? `--${name}` : []));
  const missed: string[] = [];
  if (unreadLines.length > 0) {
    const lines = unreadLines.map((number) => `line ${number}`).join(', ');
    missed.push(
      `the script's ${lines} had no effect: a directive starts its line with #SBATCH, above the first command`,
    );
  }
  const [unknown, ...more] = unknownExclusions(options, members);
  if (unknown !== undefined) {
    const others = more.length > 0 ? ` and ${more.length} more` : '';
    missed.push(`--exclude names ${withoutControls(unknown)}${others}, which no member is called now`);
  }
  return { ignored: names.length === 0 ? [] : [`PlumpOS ignores ${names.join(', ')}`], missed };
}

/** Workflow tools read both streams as one, and take some word as the job's number. So no pipe gets a notice. */
function hasReader(): boolean {
  const [out, err] = [fstatSync(1), fstatSync(2)];
  return isatty(2) || (err.isFile() && (out.dev !== err.dev || out.ino !== err.ino));
}

/** Returns the highest exit status of the job's tasks. One that has failed in another way counts as 1. */
async function waitFor(number: number, directory: string, { signal, err }: Io): Promise<number> {
  using store = new Store(directory);
  const told = new Set<string | undefined>();
  const hasEnded = () => {
    const trouble = store.trouble ?? troubleOf(store, number);
    if (trouble !== undefined && !told.has(trouble) && hasReader())
      err(`sbatch: job ${number} waits: ${withoutControls(trouble)}`);
    told.add(trouble);
    return store.launchOf(number) === undefined;
  };
  await pollUntil(hasEnded, { clock: systemClock(), intervalMs: POLL_INTERVAL_MS, signal });
  const tasks = readTasks(store, 'number = ?', number);
  return tasks.reduce((highest, { state, status }) => Math.max(highest, state === 'COMPLETED' ? 0 : status || 1), 0);
}

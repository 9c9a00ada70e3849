// The private directory of a running Slurm job, which all its hosts can reach. native/srun/job-directory.c also uses it.
import {
  closeSync,
  constants,
  fstatSync,
  globSync,
  existsSync,
  openSync,
  readSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import path from 'node:path';
import { asksAboutArray } from '../../../common/guesses/submitting-script.ts';
import { C_CONSTANTS } from '../../../common/model/c-constants.ts';
import { PATHS } from '../../../common/model/paths.ts';
import { readText } from '../../../system/linux/files/read-text.ts';
import { readStat } from '../../../system/linux/process/process-state.ts';
import { errorText } from './slurm-command.ts';
import { idText, type Task } from './tasks.ts';

const { O_APPEND, O_CREAT, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_WRONLY } = constants;
/** Slurm's default MaxStepCount. Later steps run, but sacct does not list them. */
const MAX_STEPS = 40_000;
const MAX_TEXT_BYTES = 2 ** 20;

/** A row of the table `steps`, without its task. Times are milliseconds since 1970. */
export interface Step {
  readonly step: number;
  readonly started: number;
  readonly ended: number | null;
  readonly status: number;
  readonly signal: number;
  readonly tasks: number;
  readonly cpus: number;
  readonly name: string;
}

/** Hosts can reach this directory, unlike the store, so a job's files stay only while it needs them. */
export function userSpool(): string {
  return path.join(PATHS.spool, `${process.getuid?.()}`);
}

/** Each try at a job has another suffix, so that the directory of the previous one can be removed at leisure. */
export function directoryPrefix(id: number): string {
  return path.join(userSpool(), `job${id}.`);
}

export function directoriesOf(id: number): string[] {
  return globSync(`${directoryPrefix(id)}*`);
}

export function readSteps(directory: string): Step[] {
  const size = C_CONSTANTS.SLURM_STEP_BYTES;
  const bytes = readIn(directory, 'steps', MAX_STEPS * size);
  return Array.from({ length: Math.floor(bytes.length / size) }, (_, step) => {
    const record = bytes.toString('utf8', step * size, (step + 1) * size);
    const [, numbers, name = ''] = /^((?:\d{1,15} ){6})([^\0]*)/.exec(record) ?? [];
    const [started = 0, ended, status = 0, signal = 0, tasks = 0, cpus = 0] = numbers?.split(' ').map(Number) ?? [];
    return { step, started, ended: ended || null, status, signal, tasks, cpus, name };
  }).filter(({ started }) => started > 0);
}

/** The steps that run now get the signal within a second. */
export function signalSteps(directory: string, signal: number): void {
  appendIn(directory, 'signals', Buffer.of(signal));
}

/** Keeps the Slurm job around this process, if there is one, from ending as COMPLETED. */
export function noteRefusal(command: string, error: unknown): void {
  const directory = directoryAround(process.pid);
  if (directory !== undefined) appendIn(directory, 'refused', Buffer.from(`${command}: ${errorText(error)}\n`));
}

/** Asks the supervisor to start the Slurm job around this process again. It needs no store, and so works on any host. */
export function askForRequeue(): void {
  writeFileSync(path.join(directoryAround(process.pid) ?? '', 'requeue'), '', { flush: true });
}

export function asksForRequeue(directory: string): boolean {
  return existsSync(path.join(directory, 'requeue'));
}

export function readRefusal(directory: string): string | undefined {
  return readIn(directory, 'refused', MAX_TEXT_BYTES).toString().split('\n')[0] || undefined;
}

export function writeDescription(directory: string, task: Task): void {
  appendIn(directory, 'job.json', Buffer.from(JSON.stringify(task)));
}

/** Returns the Slurm job around this process as it was before its start, if there is one. */
export function ownDescription(): Task | undefined {
  const directory = directoryAround(process.pid);
  const text = directory === undefined ? '' : readIn(directory, 'job.json', MAX_TEXT_BYTES).toString();
  return text === '' ? undefined : (JSON.parse(text) as Task);
}

export function isOwnId(own: Task, id: string | undefined): boolean {
  return id === `${own.id}` || id === idText(own);
}

/** Whether the call has the id of the array's first task around this process, and may mean the whole array by it. */
export function meansOwnArray(command: string, id: string | undefined, args: readonly string[]): boolean {
  const own = ownDescription();
  if (own === undefined || own.arrayIndex === null || own.id !== own.number || id !== `${own.id}`) return false;
  return asksAboutArray(readIn(userSpool(), `job${own.id}`, MAX_TEXT_BYTES).toString(), command, args);
}

/** A command may have lost the job's variables, as under `env -i`, while a process above it still has them. */
function directoryAround(pid: number): string | undefined {
  const prefix = `${C_CONSTANTS.SLURM_DIRECTORY_VARIABLE}=`;
  const variables = readText(`/proc/${pid}/environ`).split('\0');
  const directory = variables.find((variable) => variable.startsWith(prefix))?.slice(prefix.length);
  const parent = readStat(pid)?.parent ?? 0;
  return directory ?? (parent > 1 ? directoryAround(parent) : undefined);
}

/** A job can replace these files with anything, and must not be able to block its supervisor. */
function readIn(directory: string, name: string, maxBytes: number): Buffer {
  using cleanUp = new DisposableStack();
  try {
    const fd = cleanUp.adopt(openSync(path.join(directory, name), O_RDONLY | O_NONBLOCK | O_NOFOLLOW), closeSync);
    const bytes = Buffer.alloc(Math.min(maxBytes, fstatSync(fd).size));
    return bytes.subarray(0, readSync(fd, bytes));
  } catch {
    return Buffer.alloc(0);
  }
}

function appendIn(directory: string, name: string, bytes: Buffer): void {
  using cleanUp = new DisposableStack();
  try {
    const flags = O_WRONLY | O_CREAT | O_APPEND | O_NONBLOCK | O_NOFOLLOW;
    writeSync(cleanUp.adopt(openSync(path.join(directory, name), flags, 0o600), closeSync), bytes);
  } catch {
    // The job has just ended.
  }
}

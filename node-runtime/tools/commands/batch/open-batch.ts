// Turns the command line of a batch into the sequence of its jobs.
import { createReadStream, readFileSync } from 'node:fs';
import type { Readable } from 'node:stream';
import { bytesOf } from '../../../common/base/byte-text.ts';
import { PlumpError } from '../../../common/base/errors.ts';
import type { Io } from '../../../common/cli/verb.ts';
import { ArgumentLists, type ListSource, splitCommandLine } from './input/argument-lists.ts';
import type { BatchOptions } from './batch-options.ts';
import { CommandTemplate } from './shell/command-template.ts';
import { lineCommands } from './shell/line-commands.ts';
import { hasFailed, type JobLog } from './job-log.ts';
import { ListJobs } from './input/job-source.ts';
import { type OptionValues, readOptionValues } from './option-values.ts';
import type { Job, Plan } from './pending-jobs.ts';
import { PipeBlocks } from './input/pipe-blocks.ts';
import { fittingJobs, type Place } from './place.ts';
import { type JobInput, type Notation, omitsArguments, usedNames } from './shell/placeholders.ts';
import { tagTemplate } from './shell/tag-template.ts';

export type Settings = Omit<BatchOptions, keyof OptionValues> & OptionValues;

/** All that defines the jobs of a batch. A detached sweep stores it under these names. */
export interface BatchRequest {
  readonly options: BatchOptions;
  /** Byte strings. */
  readonly command: readonly string[];
  readonly sources: readonly ListSource[];
  /** A file to read in place of stdin. */
  readonly stdinCopy?: string | undefined;
  /** With -X, the number of jobs among which an earlier run has shared the last arguments. */
  readonly spreadOver?: number | undefined;
  /** Missing in a request that 7.0.0-beta.3 or an earlier release has stored, which read lists in another way. */
  readonly reading?: 2;
}

export interface OpenBatch extends Disposable {
  readonly settings: Settings;
  readonly place: Place;
  /** The names of the columns, with --header. */
  readonly names: readonly string[] | undefined;
  readonly spreadOver: number | undefined;
  /** Whether each input is one word, so that a loop over the words of -n runs the same commands. */
  readonly isGroupable: boolean;
  /** Returns the jobs, apart from those that the log lets the batch skip. */
  planWith(log: JobLog | undefined): Plan;
}

/** Checks the options and the command, unless that depends on the header. @throws PlumpError PLUMP_USAGE */
export function readRequest(options: BatchOptions, words: readonly string[], io: Io): BatchRequest {
  const request = {
    reading: 2 as const,
    options,
    ...splitCommandLine(asBytes(words), options['arg-file'].map(bytesOf)),
  };
  const settings = settingsOf(request);
  if (settings.pipe && request.sources.length > 0)
    throw new PlumpError('PLUMP_USAGE', '--pipe reads stdin and takes no lists of arguments');
  if (request.command.length === 0) checkLineCommands(request, settings);
  if (!hasNames(settings)) templatesOf(request, settings, undefined, io);
  return request;
}

export function settingsOf({ options }: BatchRequest): Settings {
  return { ...options, ...readOptionValues(options) };
}

/** Opens the lists, and reads their headers. */
export async function openBatch(request: BatchRequest, place: Place, io: Io): Promise<OpenBatch> {
  const settings = settingsOf(request);
  using cleanUp = new DisposableStack();
  const input = cleanUp.use(openInput(request, settings, io));
  io.signal.addEventListener('abort', () => input[Symbol.dispose](), { once: true });
  const names = hasNames(settings) && input instanceof ArgumentLists ? await input.readHeaders() : undefined;
  io.signal.throwIfAborted();
  const { template, tagOf, needsTags } = templatesOf(request, settings, names, io);
  if (input instanceof ArgumentLists && request.reading !== undefined && request.command.length > 0)
    input.suspectTitles(usedNames(template.placeholders, names));
  const spreadOver = settings.multiple
    ? (request.spreadOver ?? settings.jobs?.(fittingJobs(place)) ?? fittingJobs(place, settings.cores))
    : undefined;
  const source =
    input instanceof PipeBlocks ? input : new ListJobs(input, template, { rows: settings.rowsPerJob, spreadOver });
  const file = settings.joblog ?? 'the job log';
  const planWith = (log: JobLog | undefined): Plan => ({
    source,
    template,
    tagOf,
    dropsArguments: settings.rowsPerJob === 0,
    logsTags: needsTags && log?.takesTags === true,
    // The blocks of --pipe all have one command.
    numbering:
      log === undefined || settings.pipe
        ? undefined
        : { logged: log.commands, file, lacksTags: needsTags && !log.takesTags },
    earlier({ seq, logged, inputBytes }: Job) {
      const exit = log?.earlier(seq, logged, inputBytes);
      const runsAgain = exit !== undefined && settings['resume-failed'] && hasFailed(exit) && !log?.isOwnFailure(seq);
      return runsAgain || exit === undefined ? undefined : { ...exit, host: log?.hostOfFailure(seq) ?? '-' };
    },
  });
  const owned = cleanUp.move();
  const repeatsWords = settings.multiple || settings['max-replace-args'] !== undefined;
  const hasWords = request.command.length > 0 && !settings.pipe && !hasColumns(settings);
  const isGroupable = hasWords && !repeatsWords && request.sources.length <= 1;
  return { settings, place, names, spreadOver, isGroupable, planWith, [Symbol.dispose]: () => owned.dispose() };
}

/** Returns stdin, and tells a user at a terminal that the batch waits for her. */
export function standardInput(io: Io): Readable {
  if (process.stdin.isTTY) io.err('plumpos batch: reading lines from the terminal; Ctrl-D ends the list');
  return process.stdin;
}

function checkLineCommands({ sources }: BatchRequest, { pipe, multiple, rowsPerJob = 1 }: Settings): void {
  const refuse = (problem: string) => new PlumpError('PLUMP_USAGE', `plumpos batch: a command is required${problem}`);
  if (pipe || multiple || rowsPerJob !== 1) throw refuse(' with --pipe, -n, -N and -X');
  if (sources.length === 0 && process.stdin.isTTY) throw refuse(", or a file of commands, as in 'plumpos batch <FILE'");
}

function hasNames({ header, pipe }: Settings): boolean {
  return header !== undefined && !pipe;
}

function hasColumns({ colsep, csv, header }: Settings): boolean {
  return colsep !== undefined || csv || header !== undefined;
}

function templatesOf(
  { command, sources }: BatchRequest,
  settings: Settings,
  names: readonly string[] | undefined,
  io: Io,
): Pick<Plan, 'template' | 'tagOf'> & { readonly needsTags: boolean } {
  const { pipe, quote, multiple, rowsPerJob } = settings;
  const width = names?.length ?? (hasColumns(settings) ? Number.POSITIVE_INFINITY : Math.max(1, sources.length));
  const options = {
    quote,
    appends: !pipe,
    replace: settings.replace === undefined ? undefined : bytesOf(settings.replace),
    repeatsWords: multiple || settings['max-replace-args'] !== undefined,
    names,
    maxPosition: pipe ? 0 : multiple || rowsPerJob !== undefined ? Number.POSITIVE_INFINITY : width,
  };
  const template = command.length > 0 ? new CommandTemplate(command, options, io.env) : lineCommands(io.env);
  // The directories of --results tell jobs with one command apart.
  const isTagged = settings.results === undefined && (settings.tag || settings.tagstring !== undefined);
  const needsTags = isTagged && command.length > 0 && omitsArguments(template.placeholders, options);
  return { template, tagOf: tagsOf(settings, options), needsTags };
}

function tagsOf({ tag, tagstring }: Settings, notation: Notation): Plan['tagOf'] {
  if (tagstring !== undefined) return tagTemplate(tagstring, notation);
  return ({ args }: JobInput) => (tag ? `${args.join(' ')}\t` : '');
}

function openInput(
  { command, sources, stdinCopy }: BatchRequest,
  settings: Settings,
  io: Io,
): ArgumentLists | PipeBlocks {
  const { csv, link, blockBytes, rowsPerJob } = settings;
  const trim = settings.trim ?? (command.length > 0 ? undefined : 'n');
  const header = settings.header !== undefined;
  const stdin = () => (stdinCopy === undefined ? standardInput(io) : createReadStream(stdinCopy));
  const record = { lines: settings['max-lines'], recstart: settings.recstart, mayBeEndless: stdinCopy === undefined };
  if (settings.pipe) return new PipeBlocks(stdin(), { bytes: blockBytes, records: rowsPerJob, header, ...record });
  const colsep = settings.colsep === undefined ? undefined : bytesOf(settings.colsep);
  return new ArgumentLists(sources, { delimiter: settings.null ? '\0' : '\n', colsep, csv, header, trim, link }, stdin);
}

/** Returns the last words of this process's command line as byte strings. Node.js has replaced what is not UTF-8. */
function asBytes(words: readonly string[]): string[] {
  if (!words.some((word) => word.includes('\ufffd'))) return words.map(bytesOf);
  return readFileSync('/proc/self/cmdline', 'latin1')
    .split('\0')
    .slice(-words.length - 1, -1);
}

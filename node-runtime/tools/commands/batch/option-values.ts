// Reads the values of a batch's options, and rejects once what would otherwise make every single job fail.
import { forwardOptions } from '../forward-options.ts';
import { PlumpError } from '../../../common/base/errors.ts';
import { type Cores, MAX_CORES, MAX_JOBS_PER_HOME } from '../../../common/model/job/job-spec.ts';
import type { BatchOptions } from './batch-options.ts';
import { type HaltRule, parseHalt } from './halt.ts';

export interface OptionValues {
  /** Returns the value of -j on this many CPUs. */
  readonly jobs: ((cpus: number) => number) | undefined;
  readonly cores: Cores | undefined;
  readonly delayMs: number | undefined;
  readonly timeoutMs: number | undefined;
  readonly halt: HaltRule | undefined;
  readonly blockBytes: number;
  /** The value of -n or -N. */
  readonly rowsPerJob: number | undefined;
  /** The options for `plumpos run`. */
  readonly runOptions: readonly string[];
}

/** A home runs no more jobs, so more deputies would only wait. */
export const MAX_JOBS = MAX_JOBS_PER_HOME;
/** Timers hold 32 bits of milliseconds. */
const MAX_TIME_MS = 24 * 86_400_000;
const UNIT_MS: Readonly<Record<string, number>> = { '': 1000, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const MAX_NICE = 19;
const ONLY_WITH_PIPE = ['block', 'max-lines', 'recstart'] as const;
const NOT_WITH_PIPE = ['null', 'colsep', 'csv', 'trim', 'link', 'multiple'] as const;

/** @throws PlumpError PLUMP_USAGE */
export function readOptionValues(options: BatchOptions): OptionValues {
  checkCombination(options);
  const { mem, checkpoint, results } = options;
  if (mem !== undefined && !/^0*[1-9]\d{0,14}[KMGTk]?$/.test(mem)) throw invalid('mem', 'a size, as 512M or 2G', mem);
  if (checkpoint !== undefined && !(/^\d+[smhd]?$/.test(checkpoint) && timeMs(checkpoint) >= 10_000))
    throw invalid('checkpoint', 'a time of 10s or more, as 90s, 10m or 2h', checkpoint);
  // GNU parallel gives these forms other meanings.
  if (results !== undefined && /^-$|\.(csv|tsv|json)$|\{.*\}/i.test(results))
    throw invalid('results', 'a directory without placeholders', results);
  if ((options.nice ?? 0) > MAX_NICE) throw invalid('nice', `0 to ${MAX_NICE}`, `${options.nice}`);
  if (options.replace === '') throw invalid('replace', 'a text', '');
  const valued = (['cores', 'mem', 'checkpoint', 'only', 'not', 'needs', 'net'] as const).flatMap((name) =>
    options[name] === undefined ? [] : [`--${name}=${options[name]}`],
  );
  const flags = (['scratch', 'same-cpu', 'own-hostname', 'home', 'nomig'] as const)
    .filter((name) => options[name])
    .map((name) => `--${name}`);
  return {
    jobs: options.jobs === undefined ? undefined : parseJobs(options.jobs),
    cores: options.cores === undefined ? undefined : parseCores(options.cores),
    delayMs: parseTime('delay', options.delay),
    timeoutMs: parseTime('timeout', options.timeout),
    halt: parseHalt(options.halt ?? 'never'),
    blockBytes: parseBlock(options.block ?? '1M'),
    rowsPerJob: options['max-replace-args'] ?? options['max-args'],
    runOptions: [...valued, ...flags, ...forwardOptions(options.forward ?? [])],
  };
}

function checkCombination(options: BatchOptions): void {
  const refuse = (problem: string) => new PlumpError('PLUMP_USAGE', problem);
  if ((options.resume || options['resume-failed']) && options.joblog === undefined)
    throw refuse(`--resume${options.resume ? '' : '-failed'} needs --joblog FILE`);
  if (options['on-end'] !== undefined && !options.detach) throw refuse('--on-end needs --detach');
  if (options.home && options.only !== undefined) throw refuse('--home and --only exclude each other');
  const forPipe = ONLY_WITH_PIPE.find((name) => options[name] !== undefined);
  if (forPipe !== undefined && !options.pipe) throw refuse(`--${forPipe} needs --pipe`);
  if (options['max-lines'] !== undefined && options.recstart !== undefined)
    throw refuse('-L and --recstart exclude each other');
  const other = NOT_WITH_PIPE.find((name) => options[name] !== undefined && options[name] !== false);
  if (options.pipe && other !== undefined) throw refuse(`--pipe and --${other} exclude each other`);
  if (options.pipe && (options['max-replace-args'] ?? options['max-args']) === 0)
    throw refuse('--pipe needs at least one line for each job');
}

/** Returns the value of -j on a number of CPUs. @throws PlumpError PLUMP_USAGE */
export function parseJobs(text: string): (cpus: number) => number {
  const [, sign, digits, percent] = /^(?:([+-])(?!.*%))?(\d+(?:\.\d+(?=%))?)(%)?$/.exec(text) ?? [];
  if (digits === undefined) throw invalid('jobs', 'a number, as 8, or a share of the CPUs, as 50%, +1 or -1', text);
  const number = Number(digits);
  const wanted = (cpus: number) => {
    if (sign !== undefined) return cpus + Number(text);
    return percent === undefined ? number || MAX_JOBS : Math.floor((cpus * number) / 100);
  };
  return (cpus) => Math.max(1, Math.min(MAX_JOBS, wanted(cpus)));
}

function parseCores(text: string): Cores {
  if (text === 'all') return text;
  if (/^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= MAX_CORES) return Number(text);
  throw invalid('cores', `a whole number from 1 to ${MAX_CORES}, or 'all'`, text);
}

/** Returns undefined for no time or 0, which turns the option off. */
function parseTime(option: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (!/^(\d*\.?\d+[smhd])*\d*\.?\d+[smhd]?$/.test(text) || timeMs(text) > MAX_TIME_MS)
    throw invalid(option, 'a time of up to 24 days, as 0.5, 90s or 1h30m', text);
  return timeMs(text) || undefined;
}

function timeMs(text: string): number {
  const parts = [...text.matchAll(/([\d.]+)([smhd]?)/g)];
  return parts.reduce((sum, [, number, unit = '']) => sum + Number(number) * (UNIT_MS[unit] ?? 0), 0);
}

/** As in GNU parallel, k, m and g are powers of 1000, and K, M, G and ki, mi, gi are powers of 1024. */
function parseBlock(text: string): number {
  const [, number, unit = '', binary] = /^(\d*\.?\d+)(?:([kmg])(i)?)?$/i.exec(text) ?? [];
  const base = binary === undefined && unit === unit.toLowerCase() ? 1000 : 1024;
  const bytes = Math.floor(Number(number) * base ** ['', 'k', 'm', 'g'].indexOf(unit.toLowerCase()));
  if (!(bytes >= 1)) throw invalid('block', 'a size, as 500k or 10M', text);
  return bytes;
}

function invalid(option: string, takes: string, text: string): PlumpError {
  return new PlumpError('PLUMP_USAGE', `--${option} takes ${takes}, not '${text}'`);
}

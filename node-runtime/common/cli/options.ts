// Parses a command's options from its arguments, the environment and the configuration file.
import { homedir } from 'node:os';
import { parseArgs } from 'node:util';
import { messageOf, PlumpError } from '../base/errors.ts';

/** One option of a command. A `list` may be repeated, and a `choice` takes one of `choices`. */
export interface OptionSpec {
  readonly type: 'flag' | 'string' | 'integer' | 'number' | 'list' | 'choice';
  readonly help: string;
  /** The placeholder for the value in the help, such as PATH. */
  readonly value?: string;
  readonly short?: string;
  readonly choices?: readonly string[];
  readonly default?: string | number | boolean;
  /** The minimum value of an `integer` or `number`. */
  readonly min?: number;
  /** The value of the bare option. Another value can then be given only as `--name=VALUE`. */
  readonly implied?: string;
  /** The environment cannot set the option, because its variable is meant for another command. */
  readonly noEnvironment?: true;
}

/** The options of one command, by their long name (kebab-case, as typed). */
export type OptionTable = Readonly<Record<string, OptionSpec>>;

type ValueOf<S extends OptionSpec> = S['type'] extends 'flag'
  ? boolean
  : S['type'] extends 'list'
    ? string[]
    : S['type'] extends 'integer' | 'number'
      ? S extends { default: number }
        ? number
        : number | undefined
      : S extends { choices: readonly (infer C)[] }
        ? S extends { default: string }
          ? C
          : C | undefined
        : S extends { default: string }
          ? string
          : string | undefined;

/** The parsed values of a table, by long name. */
export type Values<T extends OptionTable> = { readonly [K in keyof T]: ValueOf<T[K]> };

/** The other sources of values. The precedence is flags, environment, configuration file, defaults. */
export interface ValueSources {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly config: Readonly<Record<string, unknown>>;
  /** Returns `FILE:LINE` of an option in the configuration file, for error messages. */
  readonly configLocation?: (option: string) => string;
}

/** A parsed command line: the option values and the positional arguments. */
export interface Parsed<T extends OptionTable> {
  readonly values: Values<T>;
  readonly positionals: readonly string[];
  readonly help: boolean;
}

/** The options that every command accepts. */
export const COMMON_OPTIONS = {
  help: { type: 'flag', short: 'h', help: 'show this help' },
  debug: { type: 'flag', help: 'show the stack and cause of an error' },
} as const satisfies OptionTable;

/**
 * Parses a command's arguments. With `stopAtWord`, parsing stops at the first positional argument, for commands that
 * take another program's command line.
 * @throws PlumpError PLUMP_USAGE for an unknown option, or a missing or invalid value.
 */
export function parseOptions<T extends OptionTable>(
  table: T,
  argv: readonly string[],
  sources: ValueSources,
  { stopAtWord = false } = {},
): Parsed<T> {
  const full: OptionTable = { ...table, ...COMMON_OPTIONS };
  const [head, rest] = stopAtWord ? splitAtPositional(full, argv) : [argv, []];
  const { values, positionals } = parseArguments(full, head);
  const out: Record<string, unknown> = {};
  for (const [name, spec] of Object.entries(table)) {
    const explicit = values[name] ?? fromEnvironment(name, spec, sources.env);
    const given = explicit ?? fromConfiguration(name, spec, sources.config);
    try {
      out[name] = convert(name, spec, expandPaths(name, spec, given, sources.env));
    } catch (error) {
      const location = explicit === undefined ? sources.configLocation?.(name) : undefined;
      throw location === undefined ? error : usage(`${location}: ${messageOf(error)}`);
    }
  }
  return { values: out as Values<T>, positionals: [...positionals, ...rest], help: values['help'] === true };
}

type Raw = string | boolean | (string | boolean)[] | undefined;

function parseArguments(
  table: OptionTable,
  argv: readonly string[],
): { values: Record<string, Raw>; positionals: string[] } {
  const options = Object.fromEntries(
    Object.entries(table).map(([name, spec]) => [
      name,
      {
        type: spec.type === 'flag' ? ('boolean' as const) : ('string' as const),
        ...(spec.short === undefined ? {} : { short: spec.short }),
        ...(spec.type === 'list' ? { multiple: true } : {}),
      },
    ]),
  );
  try {
    // allowNegative is not used, because it would read our --no-dhcp as the negation of an option 'dhcp'.
    const args = argv.map((arg) => withImplied(table, arg));
    return parseArgs({ args, options, allowPositionals: true, strict: true }) as {
      values: Record<string, Raw>;
      positionals: string[];
    };
  } catch (error) {
    throw usage(rewordParseError((error as Error).message));
  }
}

/** Rewords an error of node:util's parseArgs in the style of our other messages. */
function rewordParseError(message: string): string {
  const [first = ''] = message.split(/\. To specify|\n/);
  const [, option = '', problem = ''] = /^Option '(?:-\w, )?(--[\w-]+)[^']*' (.*)$/.exec(first) ?? [];
  if (/missing|ambiguous/.test(problem)) return `${option} needs a value`;
  if (/does not take/.test(problem)) return `${option} takes no value`;
  return first.charAt(0).toLowerCase() + first.slice(1);
}

function withImplied(table: OptionTable, arg: string): string {
  const implied = arg.startsWith('--') ? table[arg.slice(2)]?.implied : undefined;
  return implied === undefined ? arg : `${arg}=${implied}`;
}

function splitAtPositional(table: OptionTable, argv: readonly string[]): [readonly string[], readonly string[]] {
  for (let i = 0; i < argv.length; i++) {
    const arg = argv[i] as string;
    if (arg === '--') return [argv.slice(0, i), argv.slice(i + 1)];
    if (!arg.startsWith('-') || arg === '-') return [argv.slice(0, i), argv.slice(i)];
    const name = arg.startsWith('--') ? arg.slice(2) : Object.entries(table).find(([, s]) => s.short === arg[1])?.[0];
    const spec = name === undefined ? undefined : table[name];
    if (spec !== undefined && spec.type !== 'flag' && spec.implied === undefined) i++;
  }
  return [argv, []];
}

function fromEnvironment(name: string, spec: OptionSpec, env: ValueSources['env']): Raw {
  const variable = `PLUMPOS_${name.toUpperCase().replaceAll('-', '_')}`;
  const text = env[variable];
  if (text === undefined || text === '' || spec.noEnvironment) return undefined;
  if (spec.type === 'flag') return toFlag(variable, text);
  return spec.type === 'list' ? text.split(',') : text;
}

function toFlag(variable: string, text: string): boolean {
  if (['1', 'true'].includes(text)) return true;
  if (['0', 'false'].includes(text)) return false;
  throw usage(`${variable} takes 1 or 0, not '${text}'`);
}

function fromConfiguration(name: string, spec: OptionSpec, config: ValueSources['config']): Raw {
  const value = config[name];
  if (value === undefined) return undefined;
  if (spec.type === 'list') return Array.isArray(value) ? value.map(String) : [String(value)];
  return typeof value === 'boolean' ? value : String(value);
}

/** Expands `~` in options that take a path. No shell does that for the configuration file or for `--out=~/images`. */
function expandPaths(name: string, spec: OptionSpec, given: Raw, env: ValueSources['env']): Raw {
  if (!/(DIR|FILE|PATH)$/.test(spec.value ?? '')) return given;
  // An empty path would resolve to the working directory.
  if ([given].flat().includes('')) throw usage(`--${name} needs a path, not an empty value`);
  const tilde = spec.value?.includes('=') ? /(?<=^(?:[^/=]+=)?)~(?:$|([^/]*)(?=\/))/ : /^~(?:$|([^/]*)(?=\/))/;
  const expand = (value: string | boolean) =>
    String(value).replace(tilde, (prefix, user: string | undefined) => {
      if (user) throw usage(`--${name} cannot expand '${prefix}': write the full path, or ~/ for your own home`);
      return env['HOME'] || homedir();
    });
  return Array.isArray(given) ? given.map(expand) : given && expand(given);
}

function convert(name: string, spec: OptionSpec, given: Raw): unknown {
  if (given === undefined)
    return spec.default ?? (spec.type === 'flag' ? false : spec.type === 'list' ? [] : undefined);
  if (spec.type === 'integer' || spec.type === 'number') return toNumber(name, spec, String(given));
  if (spec.type === 'choice' && !spec.choices?.includes(String(given)))
    throw usage(`--${name} takes one of ${spec.choices?.join(', ')}, not '${String(given)}'`);
  return given;
}

function toNumber(name: string, spec: OptionSpec, text: string): number {
  const value = Number(text);
  const wrong = text.trim() === '' || !Number.isFinite(value) || (spec.type === 'integer' && !Number.isInteger(value));
  if (wrong) throw usage(`--${name} takes ${spec.type === 'integer' ? 'a whole number' : 'a number'}, not '${text}'`);
  if (spec.min !== undefined && value < spec.min) throw usage(`--${name} takes ${spec.min} or more, not ${text}`);
  return value;
}

function usage(message: string): PlumpError {
  return new PlumpError('PLUMP_USAGE', message);
}

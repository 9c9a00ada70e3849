// The types that describe a command (a `Verb`) and a program made of commands.
import type { OptionTable, Values } from './options.ts';

/** A command's access to its process. Tests pass their own. */
export interface Io {
  /** Writes data to standard output, as it is. */
  out(text: string): void;
  /** Writes one line of progress or error to standard error. */
  err(line: string): void;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd: string;
  /** Whether standard error is a terminal that may use colour and animation. False under NO_COLOR and CI. */
  readonly interactive: boolean;
  /** Whether standard output is a terminal. */
  readonly terminal: boolean;
  /** Aborts on SIGINT, SIGTERM and SIGHUP, unless the caller ignores them. */
  readonly signal: AbortSignal;
}

/** The input of a command's `run`. */
export interface VerbInput<T extends OptionTable> {
  readonly values: Values<T>;
  readonly positionals: readonly string[];
  readonly io: Io;
  /** The name by which the command was called: its own or an alias. */
  readonly calledAs: string;
  /** The program that the command belongs to. */
  readonly program: Program;
}

/** One command, with everything that help, parsing, completion and the man page need. */
export interface Verb<T extends OptionTable = OptionTable> {
  readonly name: string;
  /** Other names, including those from openMosix (mosctl, mps …). */
  readonly aliases?: readonly string[];
  /** The argument synopsis of those aliases that take no options. */
  readonly aliasWords?: Readonly<Record<string, string>>;
  /** The heading under which the help overview lists the command. */
  readonly group: string;
  /** A one-line description. */
  readonly summary: string;
  /** The synopsis of the arguments, such as `[ISO]` or `NAME -- COMMAND…`. Without it the command takes none. */
  readonly words?: string;
  /** The maximum number of arguments. The default is no limit, or 0 if `words` is absent. */
  readonly maxWords?: number;
  /** Stops option parsing at the first positional argument. */
  readonly stopAtWord?: boolean;
  /** The command calls `plumpos run`, so it refuses to ignore a configuration file that restricts placement. */
  readonly startsJobs?: boolean;
  /** Further help text. */
  readonly details?: string;
  /** Translates legacy argument forms into options before parsing. */
  readonly rewrite?: (words: readonly string[]) => readonly string[];
  readonly examples?: readonly string[];
  /** The help then starts with the examples and these options. */
  readonly usualOptions?: readonly string[];
  readonly options: T;
  /** Subcommands, selected by the first argument. `run` is then called only if none is given. */
  readonly verbs?: readonly Verb[];
  /** Returns the exit status. */
  run(input: VerbInput<T>): Promise<number>;
}

/** A program: its commands, and the examples for its help overview. */
export interface Program {
  readonly verbs: readonly Verb[];
  readonly examples: readonly string[];
  /** Replaces the overview, except for `help --all`. */
  readonly firstHelp?: string;
  readonly version: string;
  /** The commands of the checkout's other program, which the configuration file may also name. */
  readonly otherVerbs?: readonly string[];
  /** The names under which the program is installed. The default is only `plumpos`. */
  readonly commands?: readonly string[];
}

/** The part of a text about all commands to print. A checkout has two programs, whose parts are concatenated. */
export type Part = 'whole' | 'head' | 'tail';

/** Preserves the literal types of a command's option table, so that `values` is typed from it. */
export function defineVerb<const T extends OptionTable>(verb: Verb<T>): Verb {
  return verb as unknown as Verb;
}

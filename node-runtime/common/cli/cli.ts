// Dispatches a command line to its command, and turns errors into messages and exit statuses.
import { pasteable } from './called.ts';
import { completionScript } from './completion.ts';
import { readConfigFile } from './config-file.ts';
import { EXIT, messageOf, PlumpError } from '../base/errors.ts';
import { overviewHelp, verbHelp } from './help.ts';
import { reportIgnored } from './ignored-config.ts';
import { knownError } from '../base/known-error.ts';
import { parseOptions } from './options.ts';
import { manPage } from './man-page.ts';
import type { Io, Part, Program, Verb } from './verb.ts';

/** The texts that cover all commands. */
const OVERVIEW_TEXTS: Readonly<Record<string, (program: Program, part: Part) => string>> = {
  help: ({ verbs, examples }, part) => overviewHelp(verbs, examples, part),
  completion: completionScript,
  man: manPage,
};

/** The flags by which a checkout's launcher asks each of its two programs for its part of such a text. */
const PARTS: Readonly<Record<string, Part>> = { '--head': 'head', '--tail': 'tail' };

/**
 * Finds the command, parses its options, runs it and returns the exit status. It never throws: an error becomes one
 * message on standard error.
 */
export async function runProgram(program: Program, argv: readonly string[], io: Io): Promise<number> {
  const debug = argv.includes('--debug') || io.env['PLUMPOS_DEBUG'] === '1';
  try {
    return await dispatch(program, argv, io);
  } catch (error) {
    return report(error, io, debug);
  }
}

async function dispatch(program: Program, argv: readonly string[], io: Io): Promise<number> {
  const [name, ...args] = argv;
  const part = PARTS[args[0] ?? ''];
  const text = part && OVERVIEW_TEXTS[name ?? '']?.(program, part);
  if (text !== undefined) {
    io.out(name === 'help' ? pasteable(text, io.env) : text);
    return EXIT.done;
  }
  if (name === undefined || name === 'help' || name === '--help' || name === '-h') return help(program, args[0], io);
  if (name === '--version') {
    io.out(`plumpos ${program.version}\n`);
    return EXIT.done;
  }
  return await runVerb(program, findVerb(program.verbs, name), name, args, io);
}

/**
 * @param name the name as typed, which includes the parent for a subcommand (`lab up`).
 * @param key the canonical name, as used in the configuration file.
 */
async function runVerb(
  program: Program,
  verb: Verb,
  name: string,
  args: readonly string[],
  io: Io,
  key = verb.name,
): Promise<number> {
  const [first, ...rest] = args;
  if (verb.verbs && first !== undefined && !first.startsWith('-')) {
    if (first === 'help') return showHelp(verb, name, rest[0], io);
    const inner = findVerb(verb.verbs, first, name);
    return await runVerb(program, inner, `${name} ${first}`, rest, io, `${key} ${inner.name}`);
  }
  try {
    const config = readConfigFile(io, { name: key, options: verb.options }, verbNames(program));
    const rewritten = verb.rewrite?.(args) ?? args;
    const parsed = parseOptions(verb.options, rewritten, { env: io.env, ...config }, verb);
    if (parsed.help) return showHelp(verb, name, undefined, io);
    if (config.ignored) reportIgnored(config.ignored, verb.startsJobs === true, io);
    const maxArgs = verb.words === undefined ? 0 : (verb.maxWords ?? Number.POSITIVE_INFINITY);
    const extra = parsed.positionals[maxArgs];
    if (extra !== undefined) throw new PlumpError('PLUMP_USAGE', `unexpected argument '${extra}'`);
    return await verb.run({ values: parsed.values, positionals: parsed.positionals, io, calledAs: name, program });
  } catch (error) {
    throw withHelp(error, name);
  }
}

/** Returns the command names that the configuration file may use. A subcommand's name includes its parent's. */
export function verbNames({ verbs, otherVerbs = [] }: Pick<Program, 'verbs' | 'otherVerbs'>): string[] {
  const own = verbs.flatMap((verb) => [verb.name, ...(verb.verbs ?? []).map((inner) => `${verb.name} ${inner.name}`)]);
  return [...own, ...otherVerbs];
}

/** Adds a pointer to `--help` to a usage error that has no hint. */
function withHelp(error: unknown, name: string): unknown {
  if (!(error instanceof PlumpError) || error.code !== 'PLUMP_USAGE' || error.hint !== undefined) return error;
  return new PlumpError('PLUMP_USAGE', error.message, { hint: `plumpos ${name} --help`, cause: error });
}

function showHelp(verb: Verb, name: string, inner: string | undefined, io: Io): number {
  const shown = inner === undefined ? verb : findVerb(verb.verbs ?? [], inner, name);
  io.out(pasteable(verbHelp(shown, inner === undefined ? name : `${name} ${inner}`), io.env));
  return EXIT.done;
}

function help(program: Program, name: string | undefined, io: Io): number {
  const overview = () => (name === undefined && program.firstHelp) || overviewHelp(program.verbs, program.examples);
  const text = name === undefined || name === '--all' ? overview() : verbHelp(findVerb(program.verbs, name));
  io.out(pasteable(text, io.env));
  return EXIT.done;
}

function findVerb(verbs: readonly Verb[], name: string, parent?: string): Verb {
  const verb = verbs.find((candidate) => candidate.name === name || candidate.aliases?.includes(name));
  if (verb) return verb;
  if (parent !== undefined)
    throw new PlumpError('PLUMP_USAGE', `unknown command '${parent} ${name}'`, { hint: `plumpos ${parent} --help` });
  throw new PlumpError('PLUMP_USAGE', `unknown command '${name}'`, { hint: "'plumpos help --all' lists the commands" });
}

function report(thrown: unknown, io: Io, debug: boolean): number {
  if (io.signal.aborted) {
    io.err('plumpos: stopped');
    return 130;
  }
  const error = knownError(thrown);
  const known = error instanceof PlumpError ? error : undefined;
  io.err(`plumpos: ${pasteable(messageOf(error), io.env)}${known ? ` (${known.code})` : ''}`);
  if (known?.hint !== undefined) io.err(`  ${pasteable(known.hint, io.env)}`);
  if (debug && error instanceof Error) {
    io.err(error.stack ?? '');
    if (error.cause !== undefined)
      io.err(`caused by: ${error.cause instanceof Error ? error.cause.stack : String(error.cause)}`);
  } else if (!known) io.err('  this is a defect of plumpos; --debug shows the stack trace');
  return known?.exitCode ?? EXIT.failed;
}

// Generates the `--help` texts from the command tables.
import { COMMON_OPTIONS, type OptionSpec } from './options.ts';
import type { Part, Verb } from './verb.ts';

/** Returns the help of one command. For a subcommand, `name` includes the parent. */
export function verbHelp(verb: Verb, name = verb.name): string {
  const lines = [`Usage: ${usageOf(verb, name)}`, '', verb.summary];
  const { usualOptions = [], examples = [] } = verb;
  const options = { ...verb.options, ...COMMON_OPTIONS };
  const usual = Object.fromEntries(usualOptions.map((option) => [option, verb.options[option] as OptionSpec]));
  const others = Object.fromEntries(Object.entries(options).filter(([option]) => !usualOptions.includes(option)));
  const exampleLines = examples.length === 0 ? [] : ['', 'Examples:', ...examples.map((example) => `  ${example}`)];
  const isLong = usualOptions.length > 0;
  if (isLong) lines.push(...exampleLines, '', 'Usual options:', ...optionLines(usual));
  if (verb.details !== undefined) lines.push('', verb.details.trim());
  if (verb.verbs)
    lines.push('', ...verb.verbs.map((subcommand) => `  ${subcommand.name.padEnd(9)}  ${subcommand.summary}`));
  lines.push('', isLong ? 'Other options:' : 'Options:', ...optionLines(others));
  if (verb.aliases?.length) lines.push('', `Also called: ${otherNames(verb).join(', ')}`);
  if (!isLong) lines.push(...exampleLines);
  return `${lines.join('\n')}\n`;
}

/** Returns the overview of `plumpos help --all`: all commands by group, and examples. */
export function overviewHelp(verbs: readonly Verb[], examples: readonly string[], part: Part = 'whole'): string {
  const groups = Map.groupBy(verbs, (verb) => verb.group);
  const lines = part === 'tail' ? [] : ['Usage: plumpos COMMAND [OPTIONS] …', ''];
  for (const [group, members] of groups) {
    lines.push(`${group}:`, ...members.map((verb) => `  ${verb.name.padEnd(10)}  ${verb.summary}`), '');
  }
  lines.push('Examples:', ...examples.map((example) => `  ${example}`), '');
  if (part !== 'head') lines.push("Run 'plumpos COMMAND --help' for details.");
  return `${lines.join('\n')}\n`;
}

/** Returns a command's usage line. For a subcommand, `name` includes the parent. */
export function usageOf(verb: Verb, name = verb.name): string {
  const options = Object.keys(verb.options).length > 0 ? ' [OPTIONS]' : '';
  return `plumpos ${name}${options}${verb.words === undefined ? '' : ` ${verb.words}`}`;
}

/** Returns a command's aliases, each with its arguments if they differ from the command's. */
export function otherNames({ aliases = [], aliasWords = {} }: Verb): string[] {
  return aliases.map((alias) => (aliasWords[alias] === undefined ? alias : `${alias} ${aliasWords[alias]}`));
}

/** Whether a text is laid out in columns and must not be reflowed. */
export function isSetInColumns(text: string): boolean {
  return /\S {2,}\S|^ /m.test(text);
}

export function optionLines(table: Readonly<Record<string, OptionSpec>>): string[] {
  const rows = Object.entries(table).map(([name, spec]) => [optionName(name, spec), optionText(spec)] as const);
  const width = Math.min(30, Math.max(...rows.map(([name]) => name.length)));
  return rows.map(([name, text]) => `  ${name.padEnd(width)}  ${text}`);
}

/** Returns an option as it is typed, with the placeholder for its value. */
export function optionName(name: string, spec: OptionSpec): string {
  const placeholder = spec.value ?? (spec.choices ? spec.choices.join('|') : 'VALUE');
  const value = spec.type === 'flag' ? '' : spec.implied === undefined ? ` ${placeholder}` : `[=${placeholder}]`;
  return `${spec.short === undefined ? '' : `-${spec.short}, `}--${name}${value}`;
}

/** Returns an option's description and its default. */
export function optionText(spec: OptionSpec): string {
  const repeat = spec.type === 'list' ? ' (may be repeated)' : '';
  return `${spec.help}${repeat}${spec.default === undefined || spec.default === '' ? '' : ` (default: ${String(spec.default)})`}`;
}

// Generates the manual page plumpos(1) from the command tables.
import { isSetInColumns, optionName, optionText, otherNames, usageOf } from './help.ts';
import { COMMON_OPTIONS, type OptionTable } from './options.ts';
import type { Part, Program, Verb } from './verb.ts';

/** Escapes for characters that roff treats as markup or typesets differently. See groff_char(7), groff_man_style(7). */
const ESCAPES: Readonly<Record<string, string>> = {
  '\\': String.raw`\e`,
  '-': String.raw`\-`,
  "'": String.raw`\(aq`,
  '"': String.raw`\(dq`,
  '`': String.raw`\(ga`,
  '^': String.raw`\(ha`,
  '~': String.raw`\(ti`,
};

const DESCRIPTION = `Data goes to standard output; progress and errors go to standard error. An option is taken from the
command line, else from PLUMPOS_OPTION in the environment, else from plumpos.config.json in the working directory, else
from its default. Another user's file is ignored unless its directory is a line of ~/.config/plumpos/safe-directories.`;

const EXIT_STATUS = [
  ['0', 'success'],
  ['1', 'failure'],
  ['2', 'the command line is invalid'],
  ['3', 'partial success'],
  ['69', 'no agent or no lab is running'],
  ['75', 'temporary failure; try again later'],
  ['78', 'the configuration or an input is invalid'],
] as const;

/** Returns the page as roff with the man macros. Commands are grouped as in the help overview. */
export function manPage({ verbs, version }: Program, part: Part = 'whole'): string {
  const groups = [...Map.groupBy(verbs, (verb) => verb.group)];
  const chapters = groups.flatMap(([group, members]) => [
    `.SH ${argument(group.toUpperCase())}`,
    ...members.flatMap((verb) => section(verb)),
  ]);
  const lines = [...(part === 'tail' ? [] : head(version)), ...chapters, ...(part === 'head' ? [] : tail())];
  return lines.map((line) => `${line}\n`).join('');
}

function head(version: string): string[] {
  return [
    `.TH PLUMPOS 1 "" ${argument(`PlumpOS ${version}`)} ""`,
    '.SH NAME',
    String.raw`plumpos \- spare PCs become one cluster: programs start on any of them, and move while they run`,
    '.SH SYNOPSIS',
    String.raw`\fBplumpos\fR \fICOMMAND\fR [\fIOPTIONS\fR] ...`,
    '.SH DESCRIPTION',
    ...text(DESCRIPTION),
    '.PP',
    'Every command also takes',
    ...optionRows(COMMON_OPTIONS),
  ];
}

function tail(): string[] {
  const rows = EXIT_STATUS.flatMap(([status, meaning]) => ['.TP', `.B ${status}`, ...text(meaning)]);
  const ofRun =
    "run exits with the program's status, 125 if PlumpOS itself failed, and 126 or 127 if the program cannot start.";
  return ['.SH "EXIT STATUS"', ...rows, '.PP', ...text(ofRun)];
}

function section(verb: Verb, within = ''): string[] {
  const name = `${within}${verb.name}`;
  const others = otherNames(verb);
  return [
    `.SS ${argument(usageOf(verb, name))}`,
    ...text(`${verb.summary}.`),
    ...(verb.details === undefined ? [] : details(verb.details.trim())),
    ...optionRows(verb.options),
    ...(others.length === 0 ? [] : ['.PP', ...text(`Also called ${others.join(', ')}.`)]),
    ...(verb.examples?.length ? verbatim(verb.examples) : []),
    ...(verb.verbs ?? []).flatMap((subcommand) => section(subcommand, `${name} `)),
  ];
}

function details(prose: string): string[] {
  return isSetInColumns(prose) ? verbatim(prose.split('\n')) : ['.PP', ...text(prose)];
}

function optionRows(options: OptionTable): string[] {
  return Object.entries(options).flatMap(([name, spec]) => [
    '.TP',
    `.B ${argument(optionName(name, spec))}`,
    ...text(optionText(spec)),
  ]);
}

/** Renders lines verbatim. */
function verbatim(lines: readonly string[]): string[] {
  return ['.PP', '.RS 4', '.nf', ...lines.flatMap(text), '.fi', '.RE'];
}

/** Escapes prose, including a first character that roff would take for a control character. */
function text(prose: string): string[] {
  return prose.split('\n').map((line) => escaped(line).replace(/^(?=[.' ])/, String.raw`\&`));
}

function argument(word: string): string {
  return `"${escaped(word)}"`;
}

function escaped(plain: string): string {
  return plain.replace(/[\\\-'"`^~]/g, (character) => ESCAPES[character] ?? character);
}

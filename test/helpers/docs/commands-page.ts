// Generates docs/reference/commands.md from the option tables of the commands.

import { isSetInColumns, optionName, optionText, otherNames, usageOf } from '#runtime/common/cli/help.ts';
import { COMMON_OPTIONS } from '#runtime/common/cli/options.ts';
import type { Verb } from '#runtime/common/cli/verb.ts';

const HEAD = `# Commands

This page is generated from the commands' option tables, like \`plumpos COMMAND --help\`. A flag overrides \`PLUMPOS_OPTION\` in the environment
(\`PLUMPOS_NO_KEY=1\`), which overrides \`plumpos.config.json\` in the working directory (\`{"build":{"compress":"xz"}}\`), which overrides the default.
A switch is \`1\` or \`0\` in the environment, and \`true\` or \`false\` in the file. An unknown name in the file is an error.
[Another user's file](security.md#the-configuration-file) is ignored.
Data goes to standard output, progress and errors to standard error. Exit statuses: [troubleshooting.md](troubleshooting.md#error-codes).

\`source <(plumpos completion bash)\` makes bash complete commands, options and members, and \`plumpos man | man -l -\` shows this page on a terminal.
\`plumpos join\` installs both: completion (with Debian's package bash-completion) and \`man plumpos\`.

Every command also takes \`--help\` (\`-h\`) and \`--debug\`: ${COMMON_OPTIONS.debug.help}.
`;

/** Lists every command under its group, with its options. */
export function commandsPage(verbs: readonly Verb[]): string {
  const groups = [...Map.groupBy(verbs, (verb) => verb.group)];
  const chapters = groups.map(([group, members]) =>
    [`## ${group}\n`, ...members.map((verb) => section(verb))].join('\n'),
  );
  return [HEAD, ...chapters].join('\n');
}

function section(verb: Verb, within = ''): string {
  const name = `${within}${verb.name}`;
  const options = Object.entries(verb.options);
  const parts = [`${within === '' ? '###' : '####'} ${name}`, `\`${usageOf(verb, name)}\`: ${plain(verb.summary)}.`];
  if (verb.details !== undefined) parts.push(details(verb.details));
  const rows = options.map(
    ([option, spec]) => `| \`${cell(optionName(option, spec))}\` | ${plain(optionText(spec))} |`,
  );
  if (rows.length > 0) parts.push(['| option | |', '|---|---|', ...rows].join('\n'));
  if (verb.aliases?.length)
    parts.push(
      `Also called ${otherNames(verb)
        .map((other) => `\`${other}\``)
        .join(', ')}.`,
    );
  if (verb.examples?.length) parts.push(verb.examples.map((example) => `    ${example}`).join('\n'));
  const inner = (verb.verbs ?? []).map((subcommand) => `\n${section(subcommand, `${name} `)}`);
  return `${parts.join('\n\n')}\n${inner.join('')}`;
}

/** Text that is aligned in columns goes into a code block. */
function details(text: string): string {
  return isSetInColumns(text) ? `\`\`\`text\n${text.trim()}\n\`\`\`` : plain(text);
}

/** Escapes Markdown's special characters. */
function plain(text: string): string {
  return text.trim().replace(/[<*_|]/g, (sign) => `\\${sign}`);
}

function cell(code: string): string {
  return code.replaceAll('|', String.raw`\|`);
}

// Turns the page's form into the arguments of `plumpos run`.
import { list, object, optional, text } from '../../common/base/decoder.ts';
import { PlumpError } from '../../common/base/errors.ts';
import type { OptionTable } from '../../common/cli/options.ts';
import type { StartRequest } from './web-cluster.ts';

/** The server itself decides how a job's input and output are connected. */
const NOT_OFFERED: ReadonlySet<string> = new Set(['tty', 'no-tty', 'detach']);
/** A command line of only these characters means the same with and without a shell. */
const PLAIN_COMMAND = /^[\w./+-]+(?: +[\w./:,=@%+-]+)*$/;

const withoutNul = text({ max: 65_536, pattern: /^[^\0]*$/ });
const decodeForm = object({
  command: withoutNul,
  directory: withoutNul,
  options: list(object({ name: text(), value: optional(withoutNul) }), 64),
});

/** Returns the options of `plumpos run` that the page offers. */
export function offeredOptions(runOptions: OptionTable): OptionTable {
  return Object.fromEntries(Object.entries(runOptions).filter(([name]) => !NOT_OFFERED.has(name)));
}

/** Decodes the form. `plumpos run` checks the values of the options. @throws PlumpError if the form is invalid */
export function startRequestOf(body: unknown, offered: OptionTable): StartRequest {
  const form = decodeForm(body, 'the request');
  const command = form.command.trim();
  if (command === '') throw new PlumpError('PLUMP_USAGE', 'a job needs a command');
  const options = form.options.flatMap(({ name, value = '' }) => {
    const type = Object.hasOwn(offered, name) ? offered[name]?.type : undefined;
    if (type === undefined) throw new PlumpError('PLUMP_USAGE', `the page has no option '${name}'`);
    if (type === 'flag') return [`--${name}`];
    return (type === 'list' ? value.trim().split(/[\s,]+/) : [value.trim()]).map((item) => `--${name}=${item}`);
  });
  const argv = PLAIN_COMMAND.test(command) ? command.split(/ +/) : ['sh', '-c', command];
  return { command, argv, directory: form.directory, options };
}

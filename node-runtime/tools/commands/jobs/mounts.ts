// `plumpos mounts` lists and changes the FUSE and network file systems that the caller's jobs get.
import { existsSync, realpathSync, statSync } from 'node:fs';
import path from 'node:path';
import { EXIT, PlumpError } from '../../../common/base/errors.ts';
import { defineVerb } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import type { MountsChange } from '../../../common/model/job/listed-mounts.ts';
import { SYSTEM_DIRECTORIES } from '../../../common/model/mfs.ts';
import { tableText } from '../../../common/terminal/table.ts';

export const mountsVerb = defineVerb({
  name: 'mounts',
  group: 'Jobs',
  summary: 'give your jobs further FUSE or network file systems',
  words: '[DIRECTORY…]',
  details: `\
A job gets a FUSE, network or automounted file system only if it holds your home directory, the job's working directory
or a directory in your list. Its hosts can then use that file system as you. A change applies to new jobs, and a head
keeps the list over reboots. Without an option, the command prints the list.`,
  examples: ['plumpos mounts --add /net/data ~/server', 'plumpos mounts --remove ~/server'],
  options: {
    add: { type: 'flag', help: 'add the directories to your list' },
    remove: { type: 'flag', help: 'remove the directories from your list' },
    json: { type: 'flag', help: 'print the list as one JSON array' },
  },
  run: async ({ values, positionals, io }) => {
    const listed = await agentClient().mounts(changeOf(positionals, values.add, values.remove));
    if (values.json) io.out(`${JSON.stringify(listed)}\n`);
    else if (listed.length > 0) io.out(tableText(listed.map((directory) => [directory])));
    else io.err('your list is empty');
    return EXIT.done;
  },
});

function changeOf(names: readonly string[], add: boolean, remove: boolean): MountsChange | undefined {
  if (!add && !remove && names.length === 0) return undefined;
  if (add === remove) throw refuse('use either --add or --remove');
  if (names.length === 0 || names.includes('')) throw refuse('name at least one directory');
  return add ? { add: names.map(servable) } : { remove: names.map(resolved) };
}

function resolved(name: string): string {
  return existsSync(name) ? realpathSync(name) : path.resolve(name);
}

function servable(name: string): string {
  if (!existsSync(name) || !statSync(name).isDirectory()) throw refuse(`${name} is not a directory`);
  const directory = realpathSync(name);
  const top = SYSTEM_DIRECTORIES.find((system) => `${directory}/`.startsWith(`${system}/`));
  if (top !== undefined) throw refuse(`${name} is in ${top}, which no job gets from its home`);
  return directory;
}

function refuse(reason: string): PlumpError {
  return new PlumpError('PLUMP_USAGE', `plumpos mounts: ${reason}`);
}

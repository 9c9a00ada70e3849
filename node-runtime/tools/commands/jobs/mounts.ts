// `plumpos mounts` lists and changes the FUSE and network mounts of the caller's jobs, and her installed software.
import { existsSync, realpathSync, statSync } from 'node:fs';
import path from 'node:path';
import { EXIT, PlumpError } from '../../../common/base/errors.ts';
import { isWithin } from '../../../common/base/is-within.ts';
import { defineVerb } from '../../../common/cli/verb.ts';
import { isRuntimeState } from '../../../common/model/runtime-state.ts';
import { type AgentClient, agentClient } from '../../client/agent-client.ts';
import { SYSTEM_DIRECTORIES } from '../../../common/model/mfs.ts';
import { tableText } from '../../../common/terminal/table.ts';
import { installedRefusal } from './installed-refusal.ts';

export const mountsVerb = defineVerb({
  name: 'mounts',
  group: 'Jobs',
  summary: 'give your jobs FUSE or network mounts, or declare installed software',
  words: '[DIRECTORY…]',
  details: `\
A job gets a FUSE, network or automounted file system only if it holds your home directory, the job's working directory
or a directory in your list. Its hosts can then use that file system as you.
A host asks this PC at each open of one of your files, but not in a directory of installed software, such as a conda
environment. A change there reaches the next job, and a running job at the latest when it takes a lock. Do not declare
a directory that holds results.
A change applies from your next job, and a head keeps both lists over reboots. Without a directory, the command prints them.`,
  examples: [
    'plumpos mounts --add /net/data ~/server',
    'plumpos mounts --installed ~/miniforge3',
    'plumpos mounts --remove ~/server',
  ],
  options: {
    add: { type: 'flag', help: 'add the directories to your list' },
    installed: { type: 'flag', help: 'declare that the directories hold installed software' },
    remove: { type: 'flag', help: 'remove the directories from both lists, or with --installed from that one' },
    json: { type: 'flag', help: 'print the mounts as one JSON array, or with --installed the declared directories' },
  },
  run: async ({ values, positionals, io }) => {
    const agent = agentClient();
    await applyChange(agent, positionals, values, io.env['HOME']);
    const [mounts, installed] = [values.installed ? [] : await agent.mounts(), await agent.installed()];
    const rows = [...mounts.map((directory) => [directory]), ...installed.map((directory) => [directory, 'installed'])];
    if (values.json) io.out(`${JSON.stringify(values.installed ? installed : mounts)}\n`);
    else if (rows.length > 0) io.out(tableText(rows));
    else io.err('your list is empty');
    return EXIT.done;
  },
});

type Flags = Readonly<Record<'add' | 'installed' | 'remove', boolean>>;

async function applyChange(agent: AgentClient, names: readonly string[], flags: Flags, home?: string): Promise<void> {
  const { add, installed, remove } = flags;
  if (!add && !remove && names.length === 0) return;
  if (add && installed) throw refuse('use either --add or --installed: a declaration gives no job a mount');
  if (add === remove && (add || !installed)) throw refuse('use either --add, --installed or --remove');
  if (names.length === 0 || names.includes('')) throw refuse('name at least one directory');
  if (add) await agent.mounts({ add: names.map(servable) });
  else if (!remove) await agent.installed({ add: names.map((name) => declarable(name, home)) });
  else if (installed) await agent.installed({ remove: names.map(resolved) });
  else await removeFromBoth(agent, names.map(resolved));
}

/** The list of mounts refuses a directory that is in neither, before anything has changed. */
async function removeFromBoth(agent: AgentClient, directories: readonly string[]): Promise<void> {
  const [mounts, installed] = [await agent.mounts(), await agent.installed()];
  const declared = installed.filter((directory) => directories.includes(directory));
  await agent.mounts({ remove: directories.filter((each) => mounts.includes(each) || !declared.includes(each)) });
  if (declared.length > 0) await agent.installed({ remove: declared });
}

function declarable(name: string, home: string | undefined): string {
  const directory = servable(name);
  const held = installedRefusal(directory, home);
  if (held === undefined) return directory;
  throw new PlumpError(
    'PLUMP_USAGE',
    `plumpos mounts: ${name} cannot count as installed software, because it is or contains ${held}`,
    {
      hint: 'name the directory of the software itself, such as ~/miniforge3',
    },
  );
}

function resolved(name: string): string {
  return existsSync(name) ? realpathSync(name) : path.resolve(name);
}

function servable(name: string): string {
  if (!existsSync(name) || !statSync(name).isDirectory()) throw refuse(`${name} is not a directory`);
  const directory = realpathSync(name);
  const top = SYSTEM_DIRECTORIES.find((system) => isWithin(directory, system));
  if (
    top !== undefined &&
    (top !== '/run' || isRuntimeState(directory) || statSync(directory).dev === statSync(top).dev)
  )
    throw refuse(`${name} is in ${top}, which no job gets from its home`);
  return directory;
}

function refuse(reason: string): PlumpError {
  return new PlumpError('PLUMP_USAGE', `plumpos mounts: ${reason}`);
}

// `plumpos confine` lists and changes what the caller's jobs and their hosts get of her files.
import { existsSync, mkdirSync, realpathSync, statSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { withoutControls } from '../../../common/base/controls.ts';
import { EXIT, PlumpError } from '../../../common/base/errors.ts';
import { defineVerb, type Io } from '../../../common/cli/verb.ts';
import type { ConfinementChange, ConfinementView } from '../../../common/model/job/confinement.ts';
import { tableText } from '../../../common/terminal/table.ts';
import { agentClient } from '../../client/agent-client.ts';
import { Store } from '../../client/store/store.ts';

const FLAG = { type: 'flag', noEnvironment: true } as const;
const ACTIONS = ['read', 'hide', 'remove', 'off'] as const;

export const confineVerb = defineVerb({
  name: 'confine',
  group: 'Jobs',
  summary: 'give the PCs that run your jobs only these directories and installed software',
  words: '[PATH…]',
  details: `\
The list holds for all your jobs, also on this PC, and a head keeps it over reboots. A job fails if it could not read or
change a file outside of the list, and the message names the command that adds it. Without a path, the command prints
the list. docs/guide/sharing.md says what it does not cover.`,
  examples: ['plumpos confine ~/project', 'plumpos confine --read ~/data ~/.Rprofile', 'plumpos confine --off'],
  options: {
    read: { ...FLAG, help: 'let jobs read these files or directories, but not change them' },
    hide: {
      ...FLAG,
      help: 'let jobs find these missing, so that they do not fail for a dotfile that they read or write',
    },
    remove: { ...FLAG, help: 'remove the paths from the list' },
    off: { ...FLAG, help: 'delete the list, and give your jobs all of your files again' },
    json: { type: 'flag', help: 'print the list as one JSON object' },
  },
  run: async ({ values, positionals, io }) => {
    const [action, other] = ACTIONS.filter((name) => values[name]);
    if (other !== undefined) throw usage(`--${action} and --${other} exclude each other`);
    const change = changeOf(action, positionals);
    if (action === 'off') await checkNothingWaits(io);
    const view = await agentClient(io.signal).confinement(change);
    // The jobs' own cache needs this directory as its mount point.
    if (view.confined) mkdirSync(path.join(os.homedir(), '.cache'), { recursive: true, mode: 0o700 });
    if (values.json) io.out(`${JSON.stringify(view)}\n`);
    else print(view, io);
    if (view.earlierJobs.length > 0)
      io.err(`plumpos confine: these jobs keep their earlier rights until they end: ${view.earlierJobs.join(' ')}`);
    return EXIT.done;
  },
});

function changeOf(
  action: (typeof ACTIONS)[number] | undefined,
  names: readonly string[],
): ConfinementChange | undefined {
  if (action === 'off' && names.length > 0) throw usage('--off takes no paths; --remove removes some');
  if (action === 'off') return { off: true };
  if (action === undefined && names.length === 0) return undefined;
  if (names.length === 0 || names.includes('')) throw usage('name at least one path');
  const paths = names.map((name) => {
    if (action === undefined && statSync(name, { throwIfNoEntry: false })?.isDirectory() !== true)
      throw usage(`${name} is not a directory`);
    if (action === 'read' && !existsSync(name)) throw usage(`${name} does not exist`);
    return existsSync(name) ? realpathSync(name) : path.resolve(name);
  });
  return { [action ?? 'write']: paths };
}

/**
 * Refuses while a confined user has unfinished sweeps or Slurm jobs, because hosts may have changed their scripts. A user
 * whose list cannot be read counts as confined.
 */
async function checkNothingWaits(io: Io): Promise<void> {
  const isConfined = await agentClient(io.signal)
    .confinement()
    .then(
      ({ confined }) => confined,
      (error: unknown) => error instanceof PlumpError && error.code === 'PLUMP_CONFIG',
    );
  if (!isConfined) return;
  using store = Store.existing();
  const numbersOf = (query: string) => store?.all<{ number: number }>(query).map(({ number }) => number) ?? [];
  const sweeps = numbersOf('SELECT number FROM sweeps JOIN launches USING (number)');
  const jobs = numbersOf("SELECT DISTINCT number FROM tasks WHERE state IN ('PENDING', 'RUNNING', 'COMPLETING')");
  const cures = [
    ...sweeps.map((number) => `plumpos sweeps cancel ${number}`),
    ...(jobs.length > 0 ? [`scancel ${jobs.join(' ')}`] : []),
  ];
  if (cures.length > 0)
    throw new PlumpError('PLUMP_BUSY', 'your unfinished sweeps and Slurm jobs would get all of your files', {
      hint: `wait for them, or end them: ${cures.join('; ')}`,
    });
}

function print(view: ConfinementView, io: Io): void {
  if (!view.confined)
    return io.err('your jobs are not confined: a PC that runs one can read and change all of your files');
  const rows = (['write', 'read', 'hide'] as const).flatMap((kind) =>
    view[kind].map((file) => [kind, withoutControls(file, '?')]),
  );
  io.out(tableText(rows));
  io.err("A PC that runs your jobs can change only the directories marked 'write'.");
  io.err("It can read only those, the paths marked 'read', and installed software.");
  io.err(`The jobs' own /tmp, /var/tmp and ~/.cache are in ${view.privateDirectory}.`);
}

function usage(reason: string): PlumpError {
  return new PlumpError('PLUMP_USAGE', `plumpos confine: ${reason}`);
}

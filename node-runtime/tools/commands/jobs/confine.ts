// `plumpos confine` lists and changes what the caller's jobs and their hosts get of her files.
import { existsSync, mkdirSync, realpathSync, statSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { withoutControls } from '../../../common/base/controls.ts';
import { EXIT, PlumpError } from '../../../common/base/errors.ts';
import { defineVerb, type Io } from '../../../common/cli/verb.ts';
import {
  CLOSED_DIRECTORIES,
  CLOSED_FILES,
  LOGIN_DIRECTORIES,
  PROGRAM_DIRECTORIES,
} from '../../../common/guesses/home-files.ts';
import type { ConfinementChange, ConfinementView } from '../../../common/model/job/confinement.ts';
import { tableText } from '../../../common/terminal/table.ts';
import { agentClient } from '../../client/agent-client.ts';
import { Store } from '../../client/store/store.ts';

const FLAG = { type: 'flag', noEnvironment: true } as const;
const ACTIONS = ['read', 'allow', 'hide', 'remove', 'off'] as const;

const indented = (names: readonly string[]): string =>
  names
    .map((name) => `~/${name}`)
    .join(' ')
    .replace(/(.{1,76})(?: |$)/g, '\n    $1');

const DEFAULT_RULES = `\
Your jobs are not confined to a list, so the default rules apply. A PC that runs one can read and change all your files, except:
  It cannot read private files (mode 600) in the hidden entries of your home directory, apart from ~/.cache, or these:\
${indented([...CLOSED_DIRECTORIES, ...CLOSED_FILES])}
  It cannot change the hidden files directly in your home directory, or these:\
${indented([...PROGRAM_DIRECTORIES, ...LOGIN_DIRECTORIES])}
Change that with 'plumpos confine --allow PATH' and 'plumpos confine --hide PATH'.`;

export const confineVerb = defineVerb({
  name: 'confine',
  group: 'Jobs',
  summary: 'choose which of your files the PCs that run your jobs get',
  words: '[PATH…]',
  details: `\
By default, other PCs get all your files, except that your credentials are closed and your login files are read-only.
--allow and --hide change these rules. A directory or --read turns on a list instead: all your jobs, also on this PC,
then get only the listed paths and installed software. A job fails if it could not read or change a file, and the
message names the cure. Without a path, the command prints the rules. A head keeps them over reboots, and
docs/guide/sharing.md says what they do not cover.`,
  examples: [
    'plumpos confine --allow ~/.config/rclone',
    'plumpos confine --hide ~/.netrc',
    'plumpos confine ~/project',
    'plumpos confine --read ~/data ~/.Rprofile',
    'plumpos confine --off',
  ],
  options: {
    read: { ...FLAG, help: 'let jobs read these files or directories, but not change them' },
    allow: { ...FLAG, help: 'let jobs read and change these, although the default rules protect them' },
    hide: {
      ...FLAG,
      help: 'let other PCs find these missing, so that no job fails for a dotfile that it only tries',
    },
    remove: { ...FLAG, help: 'remove the paths from the list, or from your changes to the default rules' },
    off: { ...FLAG, help: 'delete the list, and return to the default rules' },
    json: { type: 'flag', help: 'print your paths as one JSON object' },
  },
  run: async ({ values, positionals, io }) => {
    const [action, other] = ACTIONS.filter((name) => values[name]);
    if (other !== undefined) throw usage(`--${action} and --${other} exclude each other`);
    const client = agentClient(io.signal);
    const change = changeOf(action, positionals, action === 'remove' ? await client.confinement() : undefined);
    if (action === 'off') await checkNothingWaits(io);
    const view = await client.confinement(change);
    // The jobs' own cache needs this directory as its mount point.
    if (view.confined) mkdirSync(path.join(os.homedir(), '.cache'), { recursive: true, mode: 0o700 });
    if (values.json) io.out(`${JSON.stringify(view)}\n`);
    else print(view, io, change !== undefined);
    if (view.earlierJobs.length > 0)
      io.err(`plumpos confine: these jobs keep their earlier rights until they end: ${view.earlierJobs.join(' ')}`);
    return EXIT.done;
  },
});

function changeOf(
  action: (typeof ACTIONS)[number] | undefined,
  names: readonly string[],
  before: ConfinementView | undefined,
): ConfinementChange | undefined {
  if (action === 'off' && names.length > 0) throw usage('--off takes no paths; --remove removes some');
  if (action === 'off') return { off: true };
  if (action === undefined && names.length === 0) return undefined;
  if (names.length === 0 || names.includes('')) throw usage('name at least one path');
  const listed = before === undefined ? [] : [before.write, before.read, before.allow, before.hide].flat();
  const paths = names.flatMap((name) => {
    if (name.startsWith('~/')) throw usage(`${name} is quoted, so your shell has not replaced the ~`);
    if (action === undefined && statSync(name, { throwIfNoEntry: false })?.isDirectory() !== true)
      throw usage(`${name} is not a directory`);
    if (action === 'read' && !existsSync(name)) throw usage(`${name} does not exist`);
    // A program may replace a link instead of writing through it.
    const real = realPathOf(name);
    const forms = [...new Set([real, path.join(realPathOf(path.dirname(name)), path.basename(name))])];
    const known = [...forms, path.resolve(name)].filter((form) => listed.includes(form));
    return action === 'allow' ? forms : known.length > 0 ? known : real;
  });
  return { [action ?? 'write']: paths };
}

/** The file need not exist. */
function realPathOf(name: string): string {
  const file = path.resolve(name);
  return existsSync(file) ? realpathSync(name) : path.join(realPathOf(path.dirname(file)), path.basename(file));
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
    throw new PlumpError('PLUMP_BUSY', 'your unfinished sweeps and Slurm jobs would no longer be confined', {
      hint: `wait for them, or end them: ${cures.join('; ')}`,
    });
}

function print(view: ConfinementView, io: Io, isChange: boolean): void {
  const rows = (['write', 'read', 'allow', 'hide'] as const).flatMap((kind) =>
    view[kind].map((file) => [kind, withoutControls(file, '?')]),
  );
  if (rows.length > 0) io.out(tableText(rows));
  if (!view.confined)
    return io.err(isChange ? "The default rules apply; 'plumpos confine' prints them." : DEFAULT_RULES);
  io.err("A PC that runs your jobs can change only the directories marked 'write'.");
  io.err("It can read only those, the paths marked 'read', and installed software.");
  io.err(`The jobs' own /tmp, /var/tmp and ~/.cache are in ${view.privateDirectory}.`);
}

function usage(reason: string): PlumpError {
  return new PlumpError('PLUMP_USAGE', `plumpos confine: ${reason}`);
}

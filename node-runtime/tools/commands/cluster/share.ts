// `plumpos share` lists and changes the directories that other members see below /mfs.
import { existsSync, realpathSync } from 'node:fs';
import path from 'node:path';
import { EXIT, PlumpError } from '../../../common/base/errors.ts';
import { defineVerb } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import type { ShareChange } from '../../../common/model/mfs.ts';
import { tableText } from '../../../common/terminal/table.ts';

export const shareVerb = defineVerb({
  name: 'share',
  group: 'Cluster',
  summary: 'share directories of this member through /mfs',
  words: '[DIRECTORY…]',
  details: `\
Every member sees a shared directory as /mfs/NAME/DIRECTORY, where NAME is this member. Its own users have their own
rights there, in their jobs too, and everyone else has those of nobody. A head shares nothing by default, and keeps the
list over reboots. Without a directory, the command prints the list. See docs/reference/operating.md.`,
  examples: ['sudo plumpos share /srv/data', 'sudo plumpos share --remove /srv/data'],
  options: {
    'read-only': { type: 'flag', help: 'allow no changes through /mfs' },
    remove: { type: 'flag', help: 'stop sharing the directories' },
    json: { type: 'flag', help: 'print the shared directories as one JSON array' },
  },
  run: async ({ values, positionals, io }) => {
    const shares = await agentClient().shares(changeOf(positionals, values['read-only'], values.remove));
    const rows = shares.map((share) => [share.path, share.readOnly ? 'read-only' : 'read-write']);
    if (values.json) io.out(`${JSON.stringify(shares)}\n`);
    else if (shares.length > 0) io.out(tableText(rows));
    else io.err('this member shares nothing');
    return EXIT.done;
  },
});

function changeOf(directories: readonly string[], readOnly: boolean, remove: boolean): ShareChange | undefined {
  const refuse = (reason: string) => new PlumpError('PLUMP_USAGE', `plumpos share: ${reason}`);
  if (readOnly && remove) throw refuse('--read-only cannot be combined with --remove');
  if (directories.length === 0 && (readOnly || remove)) throw refuse('name at least one directory');
  if (directories.includes('')) throw refuse('the name of a directory is empty');
  if (directories.length === 0) return undefined;
  const paths = directories.map((name) => (existsSync(name) ? realpathSync(name) : path.resolve(name)));
  return remove ? { remove: paths } : { add: paths.map((directory) => ({ path: directory, readOnly })) };
}

// `plumpos admit` gives the cluster key to nodes that booted without it.
import path from 'node:path';
import { PlumpError } from '../../../common/base/errors.ts';
import { defineVerb } from '../../../common/cli/verb.ts';
import { readKeyFile, readKeyFileIfThere, readKeyFileIn } from '../../../system/linux/files/key-file.ts';
import { PATHS } from '../../../common/model/paths.ts';

export const admitVerb = defineVerb({
  name: 'admit',
  group: 'Cluster',
  summary: 'list the nodes that wait for the cluster key, or give it to them',
  words: '[CODE…]',
  details: `\
A node that booted without the key shows a code such as K7Q-3FM-9XA on its screen. The key travels encrypted, and only
to the node that has that code. --all needs no codes: it admits the PCs that the running 'plumpos serve' has booted,
and trusts the network to tell the truth about them.`,
  examples: ['sudo plumpos admit', 'sudo plumpos admit K7Q-3FM-9XA', 'sudo plumpos admit --all'],
  options: {
    all: { type: 'flag', help: "admit every PC that the running 'plumpos serve' has booted, after a confirmation" },
    yes: { type: 'flag', help: 'do not ask for the confirmation' },
    key: { type: 'string', value: 'FILE', help: "key file (default: this head's key, or else ./cluster.key)" },
    json: { type: 'flag', help: 'print the nodes or the result as JSON' },
  },
  run: async ({ values: { all, yes, key, json }, positionals, io }) => {
    if (all && positionals.length > 0) throw new PlumpError('PLUMP_USAGE', '--all and codes exclude each other');
    if (process.getuid?.() !== 0)
      throw new PlumpError('PLUMP_DENIED', 'only root can admit nodes', { hint: 'sudo plumpos admit' });
    // A code may have been typed with spaces in place of its dashes.
    const codes = positionals.every((word) => word.length === 3)
      ? (positionals.join('').match(/.{1,9}/g) ?? [])
      : positionals;
    const { runAdmit } = await import('../../../network/admit/run-admit.ts');
    return runAdmit({ codes, all, yes, json, io, secret: () => findSecret(key, io.cwd) });
  },
});

function findSecret(key: string | undefined, cwd: string): Uint8Array {
  if (key !== undefined) return readKeyFile(path.resolve(cwd, key));
  return readKeyFileIfThere(PATHS.headSecret) ?? readKeyFileIn(cwd);
}

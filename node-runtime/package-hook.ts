// The entry point that the maintainer scripts of the Debian package run on a head that has joined.
import { EXIT, messageOf, PlumpError } from './common/base/errors.ts';
import { VERSION } from './common/base/version.ts';
import { installedAgent } from './tools/commands/cluster/installed-agent.ts';
import { afterUnpack, beforeRemoval, beforeUnpack } from './tools/head/head-package.ts';
import { OLD_NAMES } from './common/model/old-names.ts';

const RETRY = 'then repeat the command';
const say = (line: string) => void process.stderr.write(`${line}\n`);

async function runHook(script: string | undefined): Promise<void> {
  if (script === 'preinst') return await beforeUnpack(installedAgent('upgrade', RETRY), say);
  if (script === 'prerm') return await beforeRemoval(installedAgent('remove', RETRY), say);
  if (script === 'postinst') return await afterUnpack({ version: VERSION, name: undefined, names: OLD_NAMES }, say);
  throw new PlumpError('PLUMP_USAGE', `unknown maintainer script '${script}'`);
}

runHook(process.argv[2]).catch((error: unknown) => {
  const known = error instanceof PlumpError ? error : undefined;
  say(`plumpos: ${messageOf(error)}${known ? ` (${known.code})` : ''}`);
  if (known?.hint !== undefined) say(`  ${known.hint}`);
  process.exitCode = known?.exitCode ?? EXIT.failed;
});

// `plumpos key` shows the cluster secret as a join code, creates a new one, encrypts a file with it, or puts it on a medium.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { shellWord } from '../../../common/base/shell-word.ts';
import { pasteable } from '../../../common/cli/called.ts';
import { EXIT, PlumpError } from '../../../common/base/errors.ts';
import { defineVerb } from '../../../common/cli/verb.ts';
import { decodeJoinCode, encodeJoinCode, SECRET_BYTES } from '../../../common/model/join-code.ts';
import { PATHS } from '../../../common/model/paths.ts';
import { readKeyFile, readKeyFileIfThere, writeKeyFile } from '../../../system/linux/files/key-file.ts';
import { readNodeConfig } from '../../../system/linux/files/node-config-file.ts';

export const keyVerb = defineVerb({
  name: 'key',
  group: 'Cluster',
  summary: "show the cluster's join code, create a key, write it into an ISO, or seal a file",
  words: 'show | new | write ISO COPY | seal | unseal',
  maxWords: 3,
  details: `The key is ./cluster.key, which the first build creates. On a member, it is the key that the member joined
with. Anyone who has the key can join the cluster. write copies an ISO without a key, such as that of a release, and
puts the key into the copy. seal encrypts standard input with the key, so that an image can carry a secret, and unseal
decrypts it on a member.`,
  examples: [
    'plumpos key show',
    'plumpos key new',
    'sudo plumpos key write plumpos.iso my-cluster.iso',
    'plumpos key seal <munge.key >munge.key.sealed',
  ],
  options: {
    file: { type: 'string', value: 'FILE', help: 'the key file (default: ./cluster.key)' },
    json: { type: 'flag', help: 'print the code or the result as one JSON object' },
  },
  run: async ({ values, positionals, io }) => {
    const given = values.file === undefined ? undefined : path.resolve(io.cwd, values.file);
    const here = path.join(io.cwd, 'cluster.key');
    if (positionals[0] === 'write') {
      const [, iso, copy] = positionals;
      if (iso === undefined || copy === undefined || copy.endsWith('/'))
        throw new PlumpError('PLUMP_USAGE', 'key write takes an ISO and the name of its copy');
      const file = path.resolve(io.cwd, copy);
      const secret = findKey(given, here);
      if (given === undefined) checkIsKeyOfHead(secret, here);
      await (await import('./key-write.ts')).writeKeyedCopy(path.resolve(io.cwd, iso), file, secret);
      const source = given ?? (existsSync(here) ? here : 'this member');
      if (values.json) io.out(`${JSON.stringify({ file })}\n`);
      else
        io.err(
          `${copy} has the key of ${source}, so anyone who has it can join the cluster. To write it to a USB stick:\n${ddCommand(copy)}`,
        );
      return EXIT.done;
    }
    if (positionals.length > 1) throw new PlumpError('PLUMP_USAGE', `key ${positionals[0]} takes no further argument`);
    if (positionals[0] === 'show') {
      const code = encodeJoinCode(findKey(given, here));
      io.out(values.json ? `${JSON.stringify({ code })}\n` : `${code}\n`);
      return EXIT.done;
    }
    if (positionals[0] === 'new') {
      const file = given ?? here;
      const made = { file, replaced: makeKey(file, (line) => io.err(pasteable(line, io.env))) };
      if (values.json) io.out(`${JSON.stringify(made)}\n`);
      return EXIT.done;
    }
    if (positionals[0] === 'seal' || positionals[0] === 'unseal') {
      await (await import('./key-seal.ts')).filterSealed(positionals[0], findKey(given, here));
      return EXIT.done;
    }
    throw new PlumpError('PLUMP_USAGE', "key takes 'show', 'new', 'write', 'seal' or 'unseal'");
  },
});

function ddCommand(iso: string): string {
  return `  sudo dd if=${shellWord(iso)} of=/dev/sdX bs=4M conv=fsync status=progress   ('lsblk' shows which sdX it is)`;
}

function findKey(given: string | undefined, here: string): Uint8Array {
  if (given !== undefined) return readKeyFile(given);
  const found =
    readKeyFileIfThere(here) ??
    readKeyFileIfThere(PATHS.headSecret) ??
    readKeyFileIfThere(path.join(PATHS.run, 'secret')) ??
    ofNode();
  if (found !== undefined) return found;
  throw new PlumpError('PLUMP_KEY', `there is no key: neither ${here} nor a cluster this machine joined`, {
    hint: "'sudo plumpos join --new-cluster' and 'plumpos key new' create a key; --file FILE selects another file",
  });
}

/** Nodes with another key would not find this head. Only root can read the head's key. */
function checkIsKeyOfHead(secret: Uint8Array, here: string): void {
  const own = PATHS.headSecret;
  if (!existsSync(own) || Buffer.from(secret).equals(readKeyFile(own))) return;
  throw new PlumpError('PLUMP_KEY', `${here} is not the key of this head's cluster`, {
    hint: `choose one with --file ${own} or --file cluster.key`,
  });
}

/** Returns the key with which a node was booted. */
function ofNode(): Uint8Array | undefined {
  if (!existsSync(PATHS.nodeConfig)) return undefined;
  const { join } = readNodeConfig(PATHS.nodeConfig);
  return join === undefined ? undefined : decodeJoinCode(join);
}

/** @returns whether an existing key was replaced. */
function makeKey(file: string, say: (line: string) => void): boolean {
  const replaced = readKeyFileIfThere(file) !== undefined;
  writeKeyFile(file, crypto.getRandomValues(new Uint8Array(SECRET_BYTES)));
  say(`${file}: ${replaced ? 'replaced' : 'made'}. The next build puts it on the medium, as does 'plumpos key write'.`);
  if (replaced)
    say(
      "Members with the old key stay in their cluster. Boot nodes from the new medium, and run 'sudo plumpos join --new-key' on each head.",
    );
  return replaced;
}

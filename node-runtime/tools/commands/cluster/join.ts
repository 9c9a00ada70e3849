// `plumpos join` makes this PC a member, upgrades a head, or rejoins a node.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { EXIT, PlumpError } from '../../../common/base/errors.ts';
import { readLine } from '../../../common/base/read-line.ts';
import { defineVerb, type Io } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import { decodeJoinCode, encodeJoinCode, SECRET_BYTES } from '../../../common/model/join-code.ts';
import { migrationText } from '../../../common/display/migration-text.ts';
import { lanPorts } from '../../../common/model/net/ports.ts';
import { PATHS } from '../../../common/model/paths.ts';
import { readKeyFile, readKeyFileIn } from '../../../system/linux/files/key-file.ts';
import { parsePeers } from '../../../common/model/net/peers.ts';
import { reachPeers, waitJoined, waitMigrationTested } from './wait-joined.ts';

const OPTIONS = {
  key: { type: 'string', value: 'FILE', help: 'key file (default: ./cluster.key)' },
  code: { type: 'string', value: 'CODE', help: "join code from 'plumpos key show'; '-' reads it from standard input" },
  'new-cluster': {
    type: 'flag',
    noEnvironment: true,
    help: 'create a new key, and be the first member of its cluster',
  },
  'new-key': {
    type: 'flag',
    noEnvironment: true,
    help: "replace this head's key with the given or a new one, and keep all that it has stored",
  },
  name: { type: 'string', value: 'NAME', help: 'name in the cluster (default: the host name)' },
  peer: {
    type: 'list',
    value: 'ADDRESS',
    help: 'the address or host name of a member on another network, through which all others are found',
  },
  'no-peer': { type: 'flag', noEnvironment: true, help: 'forget the addresses of --peer' },
  json: { type: 'flag', help: "print the member's status afterwards, like 'plumpos status --json'" },
  wait: { type: 'integer', value: 'SECONDS', min: 1, default: 60, help: 'stop waiting for the join after this time' },
} as const;

const AFTER_NEW_CLUSTER = [
  "this is a new cluster; 'sudo plumpos key show' prints its join code, which you should keep. To add nodes:",
  '  from a USB stick: sudo plumpos key write plumpos.iso my-cluster.iso',
  '  over the network: tar -xf pxe.tar && sudo plumpos serve, and then in another terminal: sudo plumpos admit --all',
];

const AFTER_NEW_KEY = [
  "every PC with the old key is shut out now; 'sudo plumpos key show' prints the new join code",
  '  boot the nodes from media with the new key, or admit them again',
  '  on each other head: sudo plumpos join --new-key --code -',
];

export const joinVerb = defineVerb({
  name: 'join',
  group: 'Cluster',
  summary: 'make this PC a member, upgrade it, or rejoin a node that left',
  details: `\
An ordinary Linux PC becomes a head: the home of its users' jobs, which takes no guests by default. The join
adds only files in /usr/lib/plumpos (/var/opt/plumpos if /usr is read-only) and /var/lib/plumpos, links in /usr/local
(bin, completion, man) and three systemd units; 'plumpos leave' removes them. When run from another build, join
upgrades a head in place and keeps its key, settings and history. It refuses to upgrade while jobs run. If the package
plumpos.deb is installed, join uses its programs, and apt upgrades them.`,
  examples: [
    'sudo plumpos join',
    'sudo plumpos join --new-cluster',
    'sudo plumpos join --new-key',
    'sudo plumpos join --code - <code.txt',
    'sudo plumpos join --peer 192.168.1.7',
  ],
  options: OPTIONS,
  run: async ({ values, io, program }) => {
    if (process.getuid?.() !== 0)
      throw new PlumpError('PLUMP_DENIED', 'only root can join a cluster', { hint: 'sudo plumpos join' });
    if (values.name !== undefined && !/^[A-Za-z0-9][A-Za-z0-9-]{0,62}$/.test(values.name))
      throw new PlumpError('PLUMP_USAGE', `'${values.name}' is not a valid host name`);
    const peers = await peersOf(values.peer, values['no-peer'], io);
    // '-' exists because a command line is visible to all users and is logged by sudo.
    const code = values.code === '-' ? await readLine(io.signal) : values.code;
    const isNew = values['new-cluster'];
    const replacesKey = values['new-key'];
    if (replacesKey && (isNew || !existsSync(PATHS.headSecret)))
      throw new PlumpError('PLUMP_USAGE', '--new-key is for a head that has joined, and excludes --new-cluster');
    const secret = isNew
      ? newSecret(values.key ?? code, io)
      : (findSecret(values.key, code, io) ?? (replacesKey ? randomSecret() : await askForCode(io)));
    if (existsSync(PATHS.nodeConfig)) await rejoinNode(secret, io);
    else {
      const { joinAsHead } = await import('./join-head.ts');
      await joinAsHead({ secret, replacesKey, name: values.name, mayBeMember: peers !== undefined, program, io });
    }
    if (peers !== undefined) await reachPeers(peers, values.wait, io);
    await reportJoined(values.wait, values.json, replacesKey, io);
    if (isNew && !values.json) for (const line of AFTER_NEW_CLUSTER) io.err(line);
    if (replacesKey && !values.json) for (const line of AFTER_NEW_KEY) io.err(line);
    return EXIT.done;
  },
});

/** Returns undefined if the addresses that this member has stored are to stay. */
async function peersOf(words: readonly string[], isNone: boolean, io: Io): Promise<string[] | undefined> {
  if (isNone && words.length > 0) throw new PlumpError('PLUMP_USAGE', '--peer and --no-peer exclude each other');
  if (words.length === 0) return isNone ? [] : undefined;
  // A node may have no resolver, and needs none for addresses.
  if (!words.some((word) => /[a-z]/i.test(word))) return parsePeers(words);
  const { resolvePeers } = await import('./resolve-peers.ts');
  return parsePeers(await resolvePeers(words, io.err));
}

/** A second key beside that of existing media would split the user's PCs into two clusters without a word. */
function newSecret(given: string | undefined, io: Io): Uint8Array {
  if (given !== undefined) throw new PlumpError('PLUMP_USAGE', '--new-cluster excludes --key and --code');
  const here = path.join(io.cwd, 'cluster.key');
  if (existsSync(here))
    throw new PlumpError('PLUMP_KEY', `${here} is the key of a cluster already`, {
      hint: "'sudo plumpos join' joins that cluster; for another one, run this command in another directory",
    });
  return randomSecret();
}

function randomSecret(): Uint8Array {
  return crypto.getRandomValues(new Uint8Array(SECRET_BYTES));
}

/** Prompts for the code, if this PC has no key yet and the user is at a terminal. */
async function askForCode(io: Io): Promise<Uint8Array | undefined> {
  const isHead = existsSync(PATHS.headSecret) || existsSync(PATHS.nodeConfig);
  if (isHead || !process.stdin.isTTY || !io.interactive) return undefined;
  io.err("to start a new cluster, press Enter and run 'sudo plumpos join --new-cluster'");
  io.err("join code ('sudo plumpos key show' prints it on a member):");
  const code = await readLine(io.signal);
  return code === '' ? undefined : decodeJoinCode(code);
}

/** Returns undefined if neither a key nor a code was given and there is no ./cluster.key. */
function findSecret(key: string | undefined, code: string | undefined, io: Io): Uint8Array | undefined {
  if (key !== undefined && code !== undefined)
    throw new PlumpError('PLUMP_USAGE', '--key and --code exclude each other');
  if (code !== undefined) return decodeJoinCode(code);
  if (key !== undefined) return readKeyFile(path.resolve(io.cwd, key));
  return existsSync(path.join(io.cwd, 'cluster.key')) ? readKeyFileIn(io.cwd) : undefined;
}

/** Brings back a node that left its cluster, or moves it to another one. */
async function rejoinNode(secret: Uint8Array | undefined, io: Io): Promise<void> {
  const agent = agentClient();
  io.err(`${(await agent.status()).name} joins`);
  await agent.join(secret && encodeJoinCode(secret));
}

/** Warns about a blocking firewall. The port comes from the agent, which picks another if WireGuard's is in use. */
async function adviseFirewall(io: Io): Promise<void> {
  // The agent may be restarting. The join has succeeded anyway, so fall back to the default port.
  const nodes = await agentClient()
    .nodes()
    .catch(() => []);
  const self = nodes.find((node) => node.self);
  const { blockingFirewall } = await import('../../../network/overlay/linux/firewall.ts');
  const blocking = await blockingFirewall(lanPorts(self?.endpoints[0]?.port));
  if (blocking === undefined) return;
  io.err(`${blocking.text}: other members cannot reach it. To let them in:`);
  io.err(`  ${blocking.command}`);
}

async function reportJoined(seconds: number, json: boolean, keepsSettings: boolean, io: Io): Promise<void> {
  const status = await waitMigrationTested(await waitJoined(seconds, io.signal), io.signal);
  if (status.kind === 'head') await adviseFirewall(io);
  const others = status.members - 1;
  io.out(
    json
      ? `${JSON.stringify(status)}\n`
      : `joined as ${status.name}: ${others === 0 ? 'no other member yet' : `${others} other member${others > 1 ? 's' : ''}`}\n`,
  );
  if (!json) {
    io.err(`migration ${migrationText(status.migration)}`);
    io.err('next: plumpos nodes; plumpos run PROGRAM');
    if (status.kind !== 'head' || keepsSettings) return;
    io.err('this head takes no guests until you allow them: sudo plumpos ctl noblock');
    io.err('a PC that runs your job cannot itself read your keys and stored passwords, or change your login files');
    io.err(
      'it can read and change all else, including scripts that you will run, unless you list some: plumpos confine ~/project',
    );
  }
}

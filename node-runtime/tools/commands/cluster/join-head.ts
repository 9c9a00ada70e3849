// What `plumpos join` does on an ordinary PC: the first installation, an upgrade, or a restart of the agent.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { completionScript } from '../../../common/cli/completion.ts';
import { PlumpError } from '../../../common/base/errors.ts';
import { manPage } from '../../../common/cli/man-page.ts';
import type { Io, Program } from '../../../common/cli/verb.ts';
import { agentAnswers, agentClient } from '../../client/agent-client.ts';
import { type HeadPlan, headSecret, installHead, isHead, wakeHead } from '../../head/head-install.ts';
import { findHeadTree, HEAD_TREE, type HeadTreeSource, isPackaged, noHeadTree } from '../../head/head-tree.ts';
import { replaceKey, upgradeHead } from '../../head/head-upgrade.ts';
import { isRetired } from '../../head/retired-keys.ts';
import { PATHS } from '../../../common/model/paths.ts';
import { installedAgent } from './installed-agent.ts';

interface JoinRequest {
  /** Undefined if the user gave no key and the working directory has none. */
  readonly secret: Uint8Array | undefined;
  /** A head takes `secret` in place of its own. */
  readonly replacesKey: boolean;
  readonly name: string | undefined;
  /** The command has something to do even on a head that is up to date. */
  readonly mayBeMember: boolean;
  readonly program: Program;
  readonly io: Io;
}

/** Returns once the agent has been started. */
export async function joinAsHead(request: JoinRequest): Promise<void> {
  const file = process.argv[1] ?? '';
  const checkout = path.dirname(path.dirname(file));
  const directories = [...new Set([request.io.cwd, checkout])];
  const findSource = () => findHeadTree(file, directories) ?? (isPackaged() ? { directory: HEAD_TREE } : undefined);
  const { secret, io } = request;
  if (isHead()) {
    const newSecret = request.replacesKey ? secret : undefined;
    if (newSecret === undefined) checkSameCluster(secret);
    else checkIsNew(newSecret);
    const source = findSource();
    const agent = installedAgent('upgrade', 'then join again');
    const isUpgraded = source !== undefined && (await upgradeHead(planFor(source, request), agent, io.err));
    // `apt remove` leaves a head without programs.
    if (!existsSync(HEAD_TREE)) throw noHeadTree(directories);
    if (newSecret !== undefined)
      return await replaceKey(newSecret, request.name, installedAgent('change the key of', 'then join again'), io.err);
    if (isUpgraded) return;
    if (request.mayBeMember && (await agentAnswers())) return;
    return await restartAgent(io);
  }
  await refuseIfAgentAnswers();
  if (secret === undefined)
    throw new PlumpError('PLUMP_KEY', `there is no key: no ${path.join(io.cwd, 'cluster.key')}`, {
      hint: "give --key FILE or --code - ('sudo plumpos key show' prints it on a member), or start a cluster with --new-cluster",
    });
  const source = findSource();
  if (source === undefined) throw noHeadTree(directories);
  await installHead(planFor(source, request), secret, io.err);
}

function planFor(source: HeadTreeSource, { name, program }: JoinRequest): HeadPlan {
  const { version, commands: names = [] } = program;
  return { source, version, name, names, completion: completionScript(program), manPage: manPage(program) };
}

function checkSameCluster(secret: Uint8Array | undefined): void {
  if (secret === undefined || Buffer.from(secret).equals(headSecret())) return;
  throw new PlumpError('PLUMP_BUSY', 'this machine is a member already, of a cluster with another key', {
    hint: "--new-key changes the key and keeps what is stored, and 'sudo plumpos leave' deletes that; to upgrade, join without another key and without --new-cluster",
  });
}

function checkIsNew(secret: Uint8Array): void {
  if (isRetired(secret))
    throw new PlumpError('PLUMP_KEY', 'this head has given up that key, and old media still have it', {
      hint: "'plumpos key new' writes a new cluster.key",
    });
  if (!Buffer.from(secret).equals(headSecret())) return;
  throw new PlumpError('PLUMP_KEY', 'this head has that key already', {
    hint: "'plumpos key new' writes a new cluster.key; 'sudo plumpos join' finishes a change that was interrupted",
  });
}

async function refuseIfAgentAnswers(): Promise<void> {
  if (!(await agentAnswers())) return;
  const { name, phase } = await agentClient().status();
  const upgrade = isPackaged() ? 'install the newer plumpos.deb' : "run the newer build's own program with 'join'";
  throw new PlumpError('PLUMP_BUSY', `this machine is a member already, as ${name} (${phase})`, {
    hint: `to upgrade, ${upgrade}; to join another cluster, 'sudo plumpos leave' first`,
  });
}

/** Without systemd, nothing else starts the agent after a reboot. */
async function restartAgent(io: Io): Promise<void> {
  await refuseIfAgentAnswers();
  if (!(await wakeHead(io.err)))
    throw new PlumpError('PLUMP_BUSY', 'this machine is a member already, but its agent does not answer', {
      hint: `see ${PATHS.run}/agent.log or 'systemctl status plumpos'; 'sudo plumpos leave' undoes the join`,
    });
  io.err('this machine is a member already: its agent is started again');
}

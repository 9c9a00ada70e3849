// Replaces the programs of a joined head with those of another build, and keeps everything in /var/lib/plumpos.
//
// The old agent stops in order, because it alone knows the kernel state that it created. Each step leaves a head that
// can boot, and a marker file makes the next `join` finish an upgrade that was interrupted.
import { spawnSync } from 'node:child_process';
import { closeSync, existsSync, openSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import { encodeJoinCode } from '../../common/model/join-code.ts';
import { PATHS } from '../../common/model/paths.ts';
import { readNodeConfig } from '../../system/linux/files/node-config-file.ts';
import { readText } from '../../system/linux/files/read-text.ts';
import { writeDurably } from '../../system/linux/files/durable.ts';
import {
  activateHead,
  HEAD_CONFIG,
  type HeadPlan,
  headSecret,
  type HeadSetup,
  startService,
  withDefaultUmask,
  writeHeadConfig,
  writeHelpFiles,
} from './head-install.ts';
import { headService, type ServiceState } from './head-service.ts';
import {
  checkSameAsPackage,
  HEAD_TREE,
  isInstalledBuild,
  isInstalledTree,
  isPackaged,
  removeStagedTrees,
  stageHeadTree,
} from './head-tree.ts';
import { retireKey } from './retired-keys.ts';

/** It has the words `disabled` and `stopped` if the owner had left the service so. builder/debian/postrm reads it too. */
const MARKER = path.join(PATHS.headState, 'upgrading');
const RUN_SOCKET = path.join(PATHS.run, 'run.sock');
const HIDDEN_RUN_SOCKET = `${RUN_SOCKET}.hidden`;

/** What the upgrade needs to know about the installed agent. */
export interface InstalledAgent {
  /** @throws PlumpError PLUMP_BUSY with a list, if this head has jobs or guests */
  checkIdle(): Promise<void>;
  isOfOtherRelease(): Promise<boolean>;
}

/**
 * Upgrades this head and starts the new agent. Of a head that has the package, it only finishes an upgrade that was
 * interrupted, or in which policy-rc.d has kept the old agent running.
 * @returns false if the head has this build already, in which case nothing has changed
 */
export async function upgradeHead(plan: HeadPlan, agent: InstalledAgent, say: (line: string) => void) {
  using _lock = lockState();
  const interrupted = existsSync(MARKER);
  revealRunSocket();
  removeStagedTrees();
  return await withDefaultUmask(async () => {
    if (isPackaged()) {
      await checkSameAsPackage(plan.source);
      const needsRestart = await agent.isOfOtherRelease();
      if (needsRestart) await stopIfIdle(agent);
      if (interrupted) await completeUpgrade(plan, () => activateHead(plan, say));
      else if (needsRestart) await completeUpgrade(plan, () => startService(say));
      return interrupted || needsRestart;
    }
    if (!interrupted && isInstalledTree(plan.source)) return false;
    using staged = await stageHeadTree(plan.source);
    if (!interrupted && (await isInstalledBuild(staged))) return false;
    await agent.checkIdle();
    writeHelpFiles(staged.path, plan);
    staged.flush();
    say(`upgrading the programs in ${HEAD_TREE}`);
    await stopIfIdle(agent);
    await asUpgradeStep(async () => staged.install());
    await completeUpgrade(plan, () => activateHead(plan, say));
    return true;
  });
}

/** Restarts the agent with another key. After a power cut the head has one of the two, and the next `join` goes on. */
export async function replaceKey(
  secret: Uint8Array,
  name: string | undefined,
  agent: InstalledAgent,
  say: (line: string) => void,
): Promise<void> {
  using _lock = lockState();
  await withDefaultUmask(async () => {
    await stopIfIdle(agent);
    await completeUpgrade({ version: readNodeConfig(HEAD_CONFIG).version, name }, async () => {
      retireKey(headSecret());
      writeDurably(PATHS.headSecret, `${encodeJoinCode(secret)}\n`, 0o600);
      await startService(say);
    });
  });
}

/**
 * Stops the agent and the relay, and marks the upgrade as begun.
 * @throws PlumpError PLUMP_BUSY while jobs run
 */
export async function stopIfIdle(agent: InstalledAgent, { keepsRunning = false } = {}): Promise<void> {
  try {
    // A job that started from here on would end with the old agent. Without the socket, `plumpos run` waits.
    if (existsSync(RUN_SOCKET)) renameSync(RUN_SOCKET, HIDDEN_RUN_SOCKET);
    await agent.checkIdle();
    await markUpgrade();
    if (keepsRunning) return;
    await asUpgradeStep(async () => {
      await headService().stop();
      rmSync(HIDDEN_RUN_SOCKET, { force: true });
    });
  } finally {
    revealRunSocket();
  }
}

async function markUpgrade(): Promise<void> {
  const { isEnabled, isStarted } = await headService().state();
  // It was not the owner who stopped the service if an earlier attempt was interrupted.
  if (isEnabled && !isStarted && existsSync(MARKER)) return;
  writeDurably(MARKER, `${isEnabled ? '' : 'disabled\n'}${isStarted ? '' : 'stopped\n'}`, 0o600);
}

/** The state of the service when the unfinished upgrade or the removal began, if there is one. */
export function stateBeforeUpgrade(): ServiceState | undefined {
  if (!existsSync(MARKER)) return undefined;
  const words = readText(MARKER);
  return { isEnabled: !words.includes('disabled'), isStarted: !words.includes('stopped') };
}

/** Records the new version and calls `activate`, which puts the programs that are installed now into service. */
export async function completeUpgrade(
  { version, name }: Pick<HeadSetup, 'version' | 'name'>,
  activate: () => Promise<void>,
): Promise<void> {
  await asUpgradeStep(async () => {
    writeHeadConfig({ ...readNodeConfig(HEAD_CONFIG), version, ...(name === undefined ? {} : { hostname: name }) });
    await activate();
  });
  rmSync(MARKER, { force: true });
}

async function asUpgradeStep(step: () => Promise<void>): Promise<void> {
  try {
    await step();
  } catch (cause) {
    throw new PlumpError('PLUMP_SYSTEM', `the upgrade is not complete: ${messageOf(cause)}`, {
      cause,
      hint: 'fix the cause, then repeat this command; the key, the settings and all stored work are kept',
    });
  }
}

function revealRunSocket(): void {
  if (!existsSync(HIDDEN_RUN_SOCKET)) return;
  // An agent that restarted in the meantime has created its own socket.
  if (existsSync(RUN_SOCKET)) rmSync(HIDDEN_RUN_SOCKET);
  else renameSync(HIDDEN_RUN_SOCKET, RUN_SOCKET);
}

/** flock(1) locks the open file that it inherits, so the lock lasts until this process closes it or dies. */
export function lockState(): Disposable {
  const fd = openSync(PATHS.headState, 'r');
  const { status, error } = spawnSync('flock', ['--nonblock', '3'], { stdio: ['ignore', 'ignore', 'ignore', fd] });
  if (status === 0) return { [Symbol.dispose]: () => closeSync(fd) };
  closeSync(fd);
  if (error) throw new PlumpError('PLUMP_TOOL', `cannot lock ${PATHS.headState}: ${error.message}`, { cause: error });
  throw new PlumpError('PLUMP_BUSY', 'another join is upgrading this machine');
}

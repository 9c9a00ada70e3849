// What a head does when dpkg installs, upgrades or removes the package plumpos.
import { execFileSync } from 'node:child_process';
import { globSync, rmSync } from 'node:fs';
import path from 'node:path';
import { deactivateHead, type HeadSetup, withDefaultUmask } from './head-install.ts';
import { HEAD_TREE, removeStagedTrees } from './head-tree.ts';
import { type InstalledAgent, lockState, startUpgraded, stopIfIdle } from './head-upgrade.ts';

/** Runs before dpkg replaces the programs. @throws PlumpError PLUMP_BUSY, with nothing changed, while jobs run */
export async function beforeUnpack(agent: InstalledAgent): Promise<void> {
  using _lock = lockState();
  await stopIfIdle(agent);
}

/** Starts the head with the programs that are installed now. dpkg also calls this after a step has failed. */
export async function afterUnpack(setup: HeadSetup, say: (line: string) => void): Promise<void> {
  using _lock = lockState();
  removeStagedTrees();
  removeUnpackagedFiles();
  await withDefaultUmask(() => startUpgraded(setup, say));
}

/** Removes the services and links, and keeps the state. @throws PlumpError PLUMP_BUSY while jobs run */
export async function beforeRemoval(agent: InstalledAgent): Promise<void> {
  using _lock = lockState();
  await stopIfIdle(agent);
  await deactivateHead();
}

/** A tree that `join` installed has files that the package lacks, and dpkg would never remove those. */
function removeUnpackagedFiles(): void {
  const packaged = new Set(execFileSync('dpkg-query', ['--listfiles', 'plumpos'], { encoding: 'utf8' }).split('\n'));
  if (!packaged.has(path.join(HEAD_TREE, 'agent.cjs'))) return;
  for (const file of globSync(`${HEAD_TREE}/**/*`))
    if (!packaged.has(file)) rmSync(file, { recursive: true, force: true });
}

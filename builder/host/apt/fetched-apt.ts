// Gives a machine without apt and dpkg both programs from Debian's archive, so that packages are resolved in one way.
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { lock } from '../../cache/lock.ts';
import { touch } from '../../cache/touch.ts';
import { TOOL_SETS } from '../tool-sets.ts';
import { type PackageSource, Tools, toolTree } from '../tool-tree.ts';
import { type LauncherState, STATE_FILE, writeLaunchers } from './apt-launchers.ts';
import type { AptRootOptions } from './apt-options.ts';
import { slowSourceRemark } from './snapshots.ts';

const LAUNCHERS = 'apt-launchers';
/** Some distributions have another program under the name apt-get, but none of those has this helper. */
const OWN_PROGRAMS = ['/usr/bin/apt-get', '/usr/bin/dpkg-deb', '/usr/lib/apt/apt-helper'];

/**
 * Makes sure that `apt-get` and `dpkg-deb` are in the PATH of this process and its children. A machine's own programs
 * come first, because they know its proxies and transports.
 * @throws PlumpError PLUMP_FETCH
 */
export async function provideApt(options: AptRootOptions): Promise<void> {
  if (hasOwnApt()) return;
  const inherited = launchersInPath();
  const directory = inherited ?? path.join(options.cache, LAUNCHERS);
  await mkdir(directory, { recursive: true });
  await using _lock = await lock(path.join(directory, 'lock'), options);
  const state = await readState(directory);
  if (state !== undefined && existsSync(state.tree)) await touch([state.tree]);
  else await writeLaunchers(directory, await fetchFirstApt(options), options.sources[0]?.suites[0] ?? '');
  if (inherited === undefined) process.env['PATH'] = `${directory}/bin:${process.env['PATH'] ?? '/usr/bin:/bin'}`;
}

/** Makes the fetched apt follow its suite like any other tool set, and so get its security updates. */
export async function updateFetchedApt(apt: PackageSource, options: AptRootOptions): Promise<void> {
  const directory = launchersInPath();
  const [source] = options.sources;
  if (directory === undefined || options.kind === 'deb-src' || !source?.components.includes('main')) return;
  const state = await readState(directory);
  if (state === undefined || state.suite !== source.suites[0] || path.dirname(directory) !== options.cache) return;
  try {
    const tools = await toolTree(options.cache, apt, 'apt', options.signal);
    await using _lock = await lock(path.join(directory, 'lock'), options);
    if (tools.root !== state.tree) await writeLaunchers(directory, tools, state.suite);
  } catch (error) {
    // The present version still works, for example without a network.
    if (!(error instanceof PlumpError) || error.code !== 'PLUMP_FETCH') throw error;
  }
}

function hasOwnApt(): boolean {
  return OWN_PROGRAMS.every((file) => existsSync(file));
}

function launchersInPath(): string | undefined {
  const bin = (process.env['PATH'] ?? '').split(':').find((entry) => entry.endsWith(`/${LAUNCHERS}/bin`));
  return bin && path.dirname(bin);
}

async function readState(directory: string): Promise<LauncherState | undefined> {
  try {
    return JSON.parse(await readFile(path.join(directory, STATE_FILE), 'utf8')) as LauncherState;
  } catch {
    return undefined;
  }
}

async function fetchFirstApt({ cache, sources, signal, notice }: AptRootOptions): Promise<Tools> {
  notice(`fetching apt and dpkg${slowSourceRemark(sources)}`);
  // Only this rare case pays for loading the OpenPGP library.
  const { DirectArchive } = await import('./direct/direct-archive.ts');
  const archive = await DirectArchive.open(sources, { signal, notice, keptIn: path.join(cache, 'debs') });
  const tree = path.join(cache, 'trees/apt-first');
  await mkdir(path.dirname(tree), { recursive: true });
  const work = await mkdtemp(`${tree}.`);
  try {
    await archive.unpack(archive.withDependencies(TOOL_SETS.apt), work);
    await rm(tree, { recursive: true, force: true });
    await rename(work, tree);
  } finally {
    await rm(work, { recursive: true, force: true });
  }
  return new Tools(tree, [], true);
}

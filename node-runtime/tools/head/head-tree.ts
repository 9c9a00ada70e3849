// Finds, unpacks and installs the program tree of a head.
import { execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, createReadStream, existsSync, globSync, lstatSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import path from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createZstdDecompress } from 'node:zlib';
import { PlumpError } from '../../common/base/errors.ts';
import { pathsFrom, findUntrustedPath } from '../../common/base/trusted-path.ts';
import { PATHS } from '../../common/model/paths.ts';
import { flush, swapIn } from '../../system/linux/files/durable.ts';
import { chooseTree, relocateTree } from './relocate-tree.ts';

/** The tree's programs find their loader and libraries below this directory by absolute path. */
export const HEAD_TREE = chooseTree();

const REQUIRED_FILES = ['agent.cjs', 'tools.cjs', 'bin/node'];
const REBUILD_HINT = 'download or build head.tar.zst again';

/** The archive that `plumpos build` writes, or the unpacked tree that this program runs from. */
export type HeadTreeSource = { readonly archive: string } | { readonly directory: string };

/** A complete tree next to its target. Disposing it deletes the tree, or after `install` the one that it replaced. */
export interface StagedTree extends Disposable {
  readonly path: string;
  /** Writes the tree to the disk, so that `install` is quick. */
  flush(): void;
  install(): void;
}

/**
 * Finds the tree to install.
 * @param program the running file: tools.cjs of a tree, or node-runtime/tools.ts of a checkout
 * @param directories where to look for final/head.tar.zst, in order
 * @returns undefined if there is none
 * @throws PlumpError PLUMP_INPUT if there is only an archive that other users can change
 */
export function findHeadTree(program: string, directories: readonly string[]): HeadTreeSource | undefined {
  const directory = path.dirname(program);
  if (existsSync(path.join(directory, 'agent.cjs')) && existsSync(path.join(directory, 'bin/node')))
    return { directory };
  const found = directories
    .filter((candidate) => existsSync(archiveIn(candidate)))
    .map((candidate) => ({
      archive: archiveIn(candidate),
      untrusted: findUntrustedPath(pathsFrom(candidate, archiveIn(candidate))),
    }));
  const trusted = found.find(({ untrusted }) => untrusted === undefined);
  if (trusted !== undefined) return { archive: trusted.archive };
  const [first] = found;
  if (first === undefined) return undefined;
  const message = `${first.archive} holds programs for root, and others can change ${first.untrusted}`;
  throw new PlumpError('PLUMP_INPUT', message, { hint: "join from the directory where you ran './plumpos build'" });
}

/** The error for a first join when {@link findHeadTree} finds nothing. */
export function noHeadTree(directories: readonly string[]): PlumpError {
  const message = `cannot find the programs of a head: no ${directories.map(archiveIn).join(', no ')}`;
  return new PlumpError('PLUMP_INPUT', message, {
    hint: "build them with './plumpos build', then join from the same directory",
  });
}

function archiveIn(directory: string): string {
  return path.join(directory, 'final/head.tar.zst');
}

/** Unpacks or copies the tree, owned by root, and checks it. The target is not touched. */
export async function stageHeadTree(source: HeadTreeSource, target: string = HEAD_TREE): Promise<StagedTree> {
  mkdirSync(path.dirname(target), { recursive: true });
  const staging = mkdtempSync(`${target}.new-`);
  const tree = path.join(staging, 'plumpos');
  const remove = () => rmSync(staging, { recursive: true, force: true });
  try {
    if ('archive' in source) await unpackHeadTree(source.archive, staging);
    else cpSync(source.directory, tree, { recursive: true, verbatimSymlinks: true });
    const missing = REQUIRED_FILES.find((file) => !existsSync(path.join(tree, file)));
    if (missing !== undefined) {
      const name = 'archive' in source ? source.archive : source.directory;
      throw new PlumpError('PLUMP_INPUT', `${name} holds no ${missing}`, { hint: REBUILD_HINT });
    }
    relocateTree(tree, target);
    // The user who unpacked the source may have had a restrictive umask.
    execFileSync('chmod', ['-R', 'go+rX', tree]);
  } catch (error) {
    remove();
    throw error;
  }
  return { path: tree, flush: () => flushTree(tree), install: () => swapIn(tree, target), [Symbol.dispose]: remove };
}

/** Deletes the staging directories that interrupted joins left behind. */
export function removeStagedTrees(): void {
  for (const staging of globSync(`${HEAD_TREE}.new-*`)) rmSync(staging, { recursive: true, force: true });
}

/** Whether dpkg owns the installed tree. `join` and `leave` then change nothing in it. */
export function isPackaged(): boolean {
  return existsSync(PATHS.packageHook);
}

export function isInstalledTree(source: HeadTreeSource): boolean {
  return 'directory' in source && source.directory === HEAD_TREE;
}

export async function isInstalledBuild(staged: StagedTree): Promise<boolean> {
  return (await hashTree(staged.path)) === (await hashTree(HEAD_TREE));
}

/** @throws PlumpError PLUMP_REFUSED if the source is another build than the package */
export async function checkSameAsPackage(source: HeadTreeSource): Promise<void> {
  if (isInstalledTree(source)) return;
  using staged = await stageHeadTree(source);
  if (await isInstalledBuild(staged)) return;
  const deb = 'archive' in source ? path.join(path.dirname(source.archive), 'plumpos.deb') : './plumpos.deb';
  throw new PlumpError('PLUMP_REFUSED', 'the package plumpos is installed, and it is of another build', {
    hint: `install the package of this build instead: sudo apt install '${deb.replaceAll("'", "'\\''")}'`,
  });
}

/** Identifies a build by the names and contents of its files. `share` is skipped, because `join` writes it. */
async function hashTree(tree: string): Promise<string> {
  const sum = createHash('sha256');
  for (const name of globSync('**/*', { cwd: tree }).toSorted()) {
    const stats = lstatSync(path.join(tree, name));
    if (name.startsWith('share/') || !stats.isFile()) continue;
    sum.update(`${name} ${stats.size}\n`);
    for await (const chunk of createReadStream(path.join(tree, name))) sum.update(chunk as Buffer);
  }
  return sum.digest('hex');
}

function flushTree(tree: string): void {
  for (const entry of globSync('**/*', { cwd: tree, withFileTypes: true }))
    if (!entry.isSymbolicLink()) flush(path.join(entry.parentPath, entry.name));
  flush(tree);
}

/** Uses the machine's tar. The machine may lack zstd, so Node.js decompresses. */
export async function unpackHeadTree(archive: string, into: string): Promise<void> {
  const tar = spawn('tar', ['-x', '--no-same-owner', '-p', '-f', '-', '-C', into], {
    stdio: ['pipe', 'ignore', 'pipe'],
  });
  let stderr = '';
  tar.stderr.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
  });
  const closed = once(tar, 'close') as Promise<[number | null]>;
  try {
    await pipeline(createReadStream(archive), createZstdDecompress(), tar.stdin);
  } catch (cause) {
    // Node.js destroys the stdin of a child that has exited, and tar may exit before the last write is acknowledged.
    const complete = (cause as NodeJS.ErrnoException).code === 'ERR_STREAM_PREMATURE_CLOSE' && (await closed)[0] === 0;
    if (complete) return;
    tar.kill('SIGKILL');
    await closed;
    throw new PlumpError('PLUMP_INPUT', `${archive} is damaged`, { cause, hint: REBUILD_HINT });
  }
  const [status] = await closed;
  if (status !== 0) throw new PlumpError('PLUMP_DISK', `unpacking ${archive} failed: ${stderr.trim()}`);
}

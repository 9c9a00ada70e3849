// Reads add-on tarballs and the overlay directory as layers: the entries that they contribute to the image.
import { hash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { lstat, readdir, readlink } from 'node:fs/promises';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { hashFile } from '../cache/hash-files.ts';
import { checkName, type TarEntry } from '../formats/tar-entry.ts';
import { readTar, type TarItem } from '../formats/tarball.ts';
import { openTarball } from '../host/open-tarball.ts';
import type { Tools } from '../host/tool-tree.ts';
import { AddonBudget } from '../plan/addon-limits.ts';
import type { AddonSource } from '../plan/addon-sources.ts';
import type { Binary, InspectedLayer } from '../plan/addon-warnings.ts';
import { UsrMerger } from '../plan/merged-usr.ts';
import { inspectContent, isMacMetadataPath } from './inspect-content.ts';
import type { Arch } from '../plan/arch.ts';

/** A layer whose source can be read again for the content of its files. */
export interface AddonLayer extends InspectedLayer {
  /** The origin of its files in the manifest: the tarball's name, or `overlay`. */
  readonly from: string;
  /** Reads the source again and yields one item for each of `entries`. */
  items(): AsyncIterable<TarItem>;
}

/**
 * Reads the entries of a tarball.
 * @throws PlumpError PLUMP_PACKAGE naming the list, line and file, for a wrong hash or an unusable archive.
 */
export async function readAddon(
  tools: Pick<Tools, 'command'>,
  addon: AddonSource,
  budget = new AddonBudget(),
  arch: Arch = 'amd64',
): Promise<AddonLayer> {
  const where = `${addon.where}: ${addon.file}`;
  if (addon.sha256 !== undefined) await checkHash(addon, addon.sha256);
  const layer = await readLayer(() => readTar(openTarball(tools, addon.path), where), where, budget, arch);
  return { ...layer, from: addon.file, replace: addon.replace };
}

/** Reads the overlay directory. Its files belong to root and may replace any other file. */
export async function readOverlay(
  directory: string,
  epoch: number,
  budget = new AddonBudget(),
  arch: Arch = 'amd64',
): Promise<AddonLayer> {
  const layer = await readLayer(() => walkOverlay(directory, '', epoch), `overlay ${directory}`, budget, arch);
  return { ...layer, from: 'overlay', replace: true };
}

async function readLayer(
  open: () => AsyncIterable<TarItem>,
  where: string,
  budget: AddonBudget,
  arch: Arch,
): Promise<Omit<AddonLayer, 'from' | 'replace'>> {
  const merger = new UsrMerger(where);
  const binaries = new Map<TarEntry, Binary>();
  const macMetadata = new Set<string>();
  /** What each item of the source became; undefined if it is left out. */
  const results: (TarEntry | undefined)[] = [];
  for await (const item of open()) {
    const { path: file, kind, target = '' } = item.entry;
    budget.add(item.entry, where);
    const content = await inspectContent(item.entry, () => item.content(), arch);
    if (content === 'mac metadata' || isMacMetadataPath(file) || (kind === 'hardlink' && macMetadata.has(target))) {
      macMetadata.add(file);
      results.push(undefined);
      continue;
    }
    const entry = merger.translate(item.entry);
    if (entry && content) binaries.set(entry, content);
    results.push(entry);
  }
  async function* items(): AsyncGenerator<TarItem> {
    let position = 0;
    for await (const item of open()) {
      const entry = results[position++];
      if (entry) yield { entry, content: () => item.content() };
    }
  }
  return { where, entries: results.filter((entry) => entry !== undefined), binaries, items };
}

/** Returns a cache key for a tarball and its line in the list. It does not depend on the directory's location. */
export async function addonIdentity({ path: tarball, file, sha256, replace, line }: AddonSource): Promise<string> {
  return JSON.stringify({ file, sha256, replace, line, tarball: await hashFile(tarball) });
}

async function checkHash(addon: AddonSource, expected: string): Promise<void> {
  const found = await hashFile(addon.path);
  if (found === expected) return;
  throw new PlumpError(
    'PLUMP_PACKAGE',
    `${addon.where}: ${addon.file} has sha256 ${found}, not the ${expected} of the list`,
    { hint: 'fetch the tarball again, or correct the line if the new tarball is the right one' },
  );
}

/** Returns a hexadecimal SHA-256 of everything in an overlay, including hidden files, empty directories and modes. */
export async function overlayIdentity(directory: string): Promise<string> {
  const budget = new AddonBudget();
  const lines: string[][] = [];
  for await (const { entry } of walkOverlay(directory, '', 0)) {
    budget.add(entry, `overlay ${directory}`);
    lines.push([JSON.stringify(entry), entry.kind === 'file' ? await hashFile(path.join(directory, entry.path)) : '']);
  }
  return hash('sha256', JSON.stringify(lines));
}

async function* walkOverlay(directory: string, below: string, mtime: number): AsyncGenerator<TarItem> {
  for (const name of (await readdir(path.join(directory, below))).toSorted()) {
    const entry = await overlayEntry(directory, path.posix.join(below, name), mtime);
    yield { entry, content: () => createReadStream(path.join(directory, entry.path)) };
    if (entry.kind === 'folder') yield* walkOverlay(directory, entry.path, mtime);
  }
}

/** Only two properties of the mode are kept, executable and private, because the rest depends on the user's umask. */
async function overlayEntry(directory: string, file: string, mtime: number): Promise<TarEntry> {
  const where = `overlay ${directory}`;
  checkName(file, where);
  const full = path.join(directory, file);
  const stats = await lstat(full);
  const common = { path: file, uid: 0, gid: 0, mtime };
  if (stats.isSymbolicLink()) {
    const target = await readlink(full);
    checkName(target, where);
    return { ...common, kind: 'link', mode: 0o777, size: 0, target };
  }
  const isPrivate = (stats.mode & 0o077) === 0;
  const isExecutable = stats.isDirectory() || (stats.mode & 0o100) !== 0;
  const mode = (isExecutable ? 0o755 : 0o644) & (isPrivate ? 0o700 : 0o777);
  if (stats.isDirectory()) return { ...common, kind: 'folder', mode, size: 0 };
  if (stats.isFile()) return { ...common, kind: 'file', mode, size: stats.size };
  throw new PlumpError('PLUMP_PACKAGE', `${where}: ${file} is not a file, directory or symbolic link`);
}

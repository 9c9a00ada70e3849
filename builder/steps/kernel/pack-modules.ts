// Verifies and indexes the selected modules of a kernel, and packs them for the root file system and the initrd.
import { createReadStream } from 'node:fs';
import { copyFile, mkdir, readFile, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import type { CpioEntry } from '../../formats/cpio.ts';
import { MODULE_FILE, readModuleInfo } from '../../formats/kernel-module.ts';
import { hardenSoftDeps } from '../../formats/modules-files.ts';
import type { TarWriter } from '../../formats/tar-writer.ts';
import { depmod, readText } from '../../host/depmod.ts';
import type { Tools } from '../../host/tool-tree.ts';
import { squashTar } from '../../host/squashfs.ts';
import type { MediaContext } from '../media/media-context.ts';
import type { PreparedKernel } from './prepare-kernels.ts';

/** The index files that modprobe reads on a node. The rest of depmod's output is not needed. */
const INDEX_FILES = ['modules.dep', 'modules.alias', 'modules.softdep', 'modules.builtin'];

/** A file that is installed with a kernel: its path relative to `/usr`, and the path of its content. */
export interface ModuleFile {
  readonly path: string;
  readonly source: string;
}

/**
 * Copies the selected modules below `root`, decompresses them (which keeps their signatures), verifies that they match
 * the kernel, and indexes them.
 * @returns all files below lib/modules, sorted.
 * @throws PlumpError PLUMP_KERNEL if a module is invalid, or was built for another architecture or release.
 */
export async function chosenModules(
  tools: Tools,
  kernel: PreparedKernel,
  names: ReadonlySet<string>,
  root: string,
): Promise<ModuleFile[]> {
  const base = path.join('lib/modules', kernel.release);
  await mkdir(path.join(root, base), { recursive: true });
  if (kernel.modules) {
    const from = path.join(kernel.modules.root, base);
    const files = [...names].map((name) => kernel.modules?.index.paths.get(name) ?? '').toSorted();
    for (const file of files) await copyWithParents(path.join(from, file), path.join(root, base, file));
    await unpackXz(
      tools,
      files.filter((file) => file.endsWith('.xz')).map((file) => path.join(root, base, file)),
    );
    // Modules from a build tree still have debug information, which is ten times their size.
    if (kernel.form === 'tree' && files.length > 0)
      await tools.run('strip', [
        '--strip-debug',
        '--',
        ...files.map((file) => path.join(root, base, withoutXzSuffix(file))),
      ]);
    for (const file of files) await checkModule(path.join(root, base, withoutXzSuffix(file)), kernel);
    for (const name of ['modules.order', 'modules.builtin', 'modules.builtin.modinfo'])
      await writeFile(path.join(root, base, name), readText(path.join(from, name)));
    await indexModules(tools, root, kernel.release);
    const all = [...files.map(withoutXzSuffix), ...INDEX_FILES].map((file) => path.join(base, file));
    return all.toSorted().map((file) => ({ path: file, source: path.join(root, file) }));
  }
  return [];
}

async function indexModules(tools: Tools, root: string, release: string): Promise<void> {
  await depmod(tools, root, release);
  const file = path.join(root, 'lib/modules', release, 'modules.dep');
  const softdep = readText(path.join(root, 'lib/modules', release, 'modules.softdep'));
  await writeFile(file, hardenSoftDeps(readText(file), softdep));
}

function withoutXzSuffix(file: string): string {
  return file.replace(/\.xz$/, '');
}

async function copyWithParents(from: string, to: string): Promise<void> {
  await mkdir(path.dirname(to), { recursive: true });
  await copyFile(from, to);
}

/** A module is signed before it is compressed, so decompression keeps the signature. */
async function unpackXz(tools: Tools, files: readonly string[]): Promise<void> {
  if (files.length > 0) await tools.run('xz', ['-d', '-f', '--', ...files]);
}

async function checkModule(file: string, kernel: PreparedKernel): Promise<void> {
  const info = readModuleInfo(await readFile(file));
  const name = path.basename(file).replace(MODULE_FILE, '');
  const problem =
    info === undefined
      ? 'is damaged or not a kernel module'
      : info.is64 !== kernel.is64
        ? `is a ${info.is64 ? 64 : 32}-bit module`
        : info.release !== kernel.release
          ? `was built for ${info.release} (vermagic '${info.vermagic}')`
          : undefined;
  if (problem !== undefined)
    throw new PlumpError(
      'PLUMP_KERNEL',
      `${kernel.source}: module ${name} ${problem}; the kernel is ${kernel.release}`,
      {
        hint: 'use the image and the modules of the same build',
      },
    );
}

/**
 * Writes modules-NAME.squashfs. The layer is mounted above the base root, where `lib` is a link to `usr/lib`. It has
 * the same link, because a real `lib` directory would hide all libraries.
 */
export async function squashModules(
  media: MediaContext,
  files: readonly ModuleFile[],
  release: string,
  out: string,
): Promise<void> {
  await squashTar(media.tools, (tar) => writeModules(tar, files, release, media.epoch), out, media);
}

async function writeModules(
  tar: TarWriter,
  files: readonly ModuleFile[],
  release: string,
  mtime: number,
): Promise<void> {
  const directoryAttributes = () => ({ mode: 0o755, mtime });
  // modprobe expects this directory even if the kernel has no modules.
  tar.parents(`usr/lib/modules/${release}/`, directoryAttributes);
  tar.link('lib', 'link', 'usr/lib', { mode: 0o777, mtime });
  for (const file of files) {
    const destination = `usr/${file.path}`;
    tar.parents(destination, directoryAttributes);
    await tar.file(destination, { mode: 0o644, mtime }, (await stat(file.source)).size, createReadStream(file.source));
  }
}

/** Converts module files to initrd entries. */
export async function moduleEntries(files: readonly ModuleFile[]): Promise<CpioEntry[]> {
  return await Promise.all(
    files.map(async (file) => ({ path: file.path, kind: 'file' as const, data: await readFile(file.source) })),
  );
}

// Brings each form of kernel (directory, .deb, build tree, image file) into one layout in a scratch directory.
import { existsSync, readFileSync } from 'node:fs';
import { mkdir, symlink } from 'node:fs/promises';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { decodeText } from '#runtime/common/base/decode-text.ts';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { type BzImage, readBzImage } from '../../formats/bz-image.ts';
import { type KernelConfig, parseKernelConfig } from '../../formats/kernel-config.ts';
import { openDeb, openTarball } from '../../host/open-tarball.ts';
import type { Tools } from '../../host/tool-tree.ts';
import { kernelDebs, SPLIT_KERNEL_HINT } from '../../plan/kernel-debs.ts';
import { findImage, findKernelFiles, type KernelFiles } from '../../plan/kernel-files.ts';
import type { KernelSource } from '../../plan/kernel-sources.ts';
import { treeModules } from './kernel-tree.ts';
import { copyModules, listModuleFiles, type UnpackedKernel, unpackKernel } from './unpack-kernel.ts';

/** A kernel whose modules, if it has any, are in lib/modules/RELEASE of the scratch directory. */
export interface CollectedKernel {
  /** The path of the bzImage. */
  readonly image: string;
  readonly header: BzImage;
  readonly hasModules: boolean;
  readonly config: KernelConfig | undefined;
  /** The licence text that came with it, and the package that contains the text. */
  readonly licence?: { readonly of: string; readonly file: string };
}

/** @throws PlumpError PLUMP_KERNEL if the source is for another architecture, or its modules are unusable. */
export async function collectKernel(tools: Tools, source: KernelSource, scratch: string): Promise<CollectedKernel> {
  if (source.form === 'tree') return await fromTree(source, scratch);
  if (source.form === 'deb' || source.form === 'stock') return await fromDeb(source, scratch);
  const { image, header, files } = locateKernel(source);
  const hasModules = await collectModules(tools, source, files, header.release, scratch);
  return { image, header, hasModules, config: readConfig(files.config) };
}

/** Finds the files of a kernel that was given as a directory or as an image file. */
export function locateKernel(source: KernelSource): { image: string; header: BzImage; files: KernelFiles } {
  const directory = source.form === 'folder' ? source.path : undefined;
  const image = (directory && findImage(directory)) ?? source.path;
  const header = readImage(image, source.arch);
  return { image, header, files: findKernelFiles(image, header.release, directory) };
}

async function collectModules(
  tools: Tools,
  source: KernelSource,
  files: KernelFiles,
  release: string,
  scratch: string,
): Promise<boolean> {
  const otherReleases = [...files.otherReleases];
  const matching: string[] = [];
  for (const archive of files.archives) {
    const { releases } = await unpackKernel(openTarball(tools, archive), archive, scratch, release);
    if (releases.includes(release)) matching.push(archive);
    else otherReleases.push(...releases);
  }
  if (matching.length > 1)
    throw new PlumpError('PLUMP_KERNEL', `${matching.join(' and ')} both contain modules for ${release}`, {
      hint: 'keep one of them, or merge them',
    });
  if (matching.length === 1) return true;
  const { moduleDirectory } = files;
  const unpacked = moduleDirectory === undefined ? [] : listModuleFiles(moduleDirectory);
  await copyModules(moduleDirectory ?? '', unpacked, path.join(scratch, 'lib/modules', release));
  // Files next to an image that was named by itself may belong to other kernels.
  if (unpacked.length > 0 || source.form === 'bare') return unpacked.length > 0;
  rejectOtherReleases(source.path, release, otherReleases);
  const archive = files.archives.find((file) => /modules/i.test(path.basename(file)));
  if (archive === undefined) return false;
  throw new PlumpError('PLUMP_KERNEL', `${archive} contains no modules`, {
    hint: `its paths should look like lib/modules/${release}/kernel/...`,
  });
}

async function fromTree({ path: tree, arch }: KernelSource, scratch: string): Promise<CollectedKernel> {
  const image = path.join(tree, 'arch/x86/boot/bzImage');
  const header = readImage(image, arch);
  const modules = await treeModules(tree);
  const target = path.join(scratch, 'lib/modules', header.release);
  for (const file of modules) {
    await mkdir(path.dirname(path.join(target, 'kernel', file)), { recursive: true });
    await symlink(path.join(tree, file), path.join(target, 'kernel', file));
  }
  const inputs = ['modules.order', 'modules.builtin', 'modules.builtin.modinfo'];
  await copyModules(
    tree,
    inputs.filter((name) => existsSync(path.join(tree, name))),
    target,
  );
  return { image, header, hasModules: modules.length > 0, config: readConfig(path.join(tree, '.config')) };
}

async function fromDeb({ path: deb, arch }: KernelSource, scratch: string): Promise<CollectedKernel> {
  const parts: UnpackedKernel[] = [];
  for (const file of kernelDebs(deb)) parts.push(await unpackKernel(openDeb(file), file, scratch));
  const releases = [...new Set(parts.flatMap((part) => part.releases))];
  const licence = parts.find((part) => part.licence !== undefined)?.licence;
  const inside = parts.flatMap(({ boot }) => boot).find((file) => path.basename(file).startsWith('vmlinuz'));
  if (inside === undefined)
    throw new PlumpError('PLUMP_KERNEL', `${deb} contains no kernel (boot/vmlinuz-...)`, {
      hint: `if it is a metapackage, use the packages that it depends on; ${SPLIT_KERNEL_HINT}`,
    });
  const image = path.join(scratch, inside);
  const header = readImage(image, arch);
  const hasModules = releases.includes(header.release);
  if (!hasModules) rejectOtherReleases(deb, header.release, releases);
  const config = readConfig(path.join(scratch, inside.replace('/vmlinuz', '/config')));
  if (licence === undefined) return { image, header, hasModules, config };
  return {
    image,
    header,
    hasModules,
    config,
    licence: { of: licence, file: path.join(scratch, 'usr/share/doc', licence, 'copyright') },
  };
}

function readImage(file: string, arch: KernelSource['arch']): BzImage {
  const header = readBzImage(readFileSync(file), file);
  if (header.is64 === (arch !== 'i586')) return header;
  if (header.is64)
    throw new PlumpError(
      'PLUMP_KERNEL',
      `${file} is a 64-bit kernel (${header.release}); this image is for 32-bit PCs`,
      {
        hint: 'build it with ARCH=i386, or leave out --arch i586',
      },
    );
  throw new PlumpError('PLUMP_KERNEL', `${file} is a 32-bit kernel (${header.release}); this image is for 64-bit PCs`, {
    hint: 'build it with CONFIG_64BIT=y, or add --arch i586',
  });
}

/** Returns undefined if the file is missing or empty. It may be compressed with gzip, like /proc/config.gz. */
function readConfig(file: string | undefined): KernelConfig | undefined {
  const bytes = file !== undefined && existsSync(file) ? readFileSync(file) : Buffer.alloc(0);
  if (bytes.length === 0) return undefined;
  try {
    const config = parseKernelConfig(decodeText(bytes[0] === 0x1f ? gunzipSync(bytes) : bytes));
    if (config.size === 0) throw new Error('it has no CONFIG_ line');
    return config;
  } catch (cause) {
    throw new PlumpError('PLUMP_KERNEL', `${file} is not a kernel configuration: ${(cause as Error).message}`, {
      cause,
      hint: "use the .config of the kernel's build, or remove the file",
    });
  }
}

function rejectOtherReleases(source: string, release: string, others: readonly string[]): void {
  if (others.length === 0) return;
  throw new PlumpError(
    'PLUMP_KERNEL',
    `${source}: the kernel is ${release}, its modules are for ${others.join(', ')}`,
    {
      hint: 'use the image and the modules of the same build',
    },
  );
}

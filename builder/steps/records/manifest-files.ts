// Lists the files of the image for the manifest, each with its hash, size and package.
import { hash } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { open, readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import type { ManifestFile } from '#runtime/common/model/manifest.ts';
import { hashFile } from '../../cache/hash-files.ts';
import { openIso } from '#runtime/common/model/image/iso.ts';
import { readAt } from '#runtime/common/model/image/read-at.ts';
import { type BuildContext, made } from '../build-context.ts';
import type { KernelPart } from '../build-context.ts';
import { FILE_LIST } from '../kernel/kernel-part.ts';
import { SECURE_BOOT_CHAIN } from '../media/make-iso.ts';
import { kernelPackages } from './manifest-packages.ts';

/** Lists the files on a node: those of the root file system, the modules and the add-ons. */
export async function nodeFiles(context: BuildContext): Promise<ManifestFile[]> {
  const root = made(context, 'tree').sorted();
  const files = await Promise.all(
    root.map(async ([destination, entry]) => {
      if (entry.kind !== 'file') return [];
      const [sha256, { size }] = await Promise.all([hashFile(entry.source), stat(entry.source)]);
      const suite = entry.suite === undefined ? {} : { suite: entry.suite };
      return [{ path: `/${destination}`, sha256, bytes: size, from: entry.owner, ...suite }];
    }),
  );
  const modules = await Promise.all(made(context, 'kernels').map(moduleFiles));
  const addons =
    context.addons === undefined ? [] : await readFiles(path.join(path.dirname(context.addons), FILE_LIST));
  return [...files, ...modules, addons].flat();
}

async function moduleFiles(kernel: KernelPart): Promise<ManifestFile[]> {
  const from = (await kernelPackages(kernel)).modules.name;
  const files = await readFiles(path.join(path.dirname(kernel.image), FILE_LIST));
  return files.map((file) => ({ ...file, from }));
}

async function readFiles(file: string): Promise<ManifestFile[]> {
  return JSON.parse(await readFile(file, 'utf8')) as ManifestFile[];
}

/** Lists the files on the ISO: those in `tree`, and the boot catalog. */
export async function mediumFiles(tree: string, iso: string, context: BuildContext): Promise<ManifestFile[]> {
  const owners = new Map([
    ['isolinux/isolinux.bin', 'isolinux'],
    ['isolinux/ldlinux.c32', 'syslinux-common'],
  ]);
  if (!context.plan.options['no-secure-boot'])
    for (const loader of SECURE_BOOT_CHAIN) owners.set(loader.path, loader.from);
  for (const kernel of made(context, 'kernels'))
    owners.set(`boot/${kernel.name}/vmlinuz`, (await kernelPackages(kernel)).image.name);
  const files = listFiles(tree).map((name) =>
    manifestEntry(path.join(tree, name), `/cdrom/${name}`, owners.get(name) ?? 'plumpos'),
  );
  return await Promise.all([...files, bootCatalog(iso)]);
}

/** Lists all files below a directory, including hidden ones such as `.disk/info`. */
export function listFiles(directory: string): string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => path.relative(directory, path.join(entry.parentPath, entry.name)));
}

/** xorriso generates the boot catalog, so it has to be read from the ISO. */
async function bootCatalog(iso: string): Promise<ManifestFile> {
  const name = 'isolinux/boot.cat';
  await using file = await open(iso);
  const image = await openIso(readAt(file));
  const data = await image?.file(name);
  if (data === undefined) throw new PlumpError('PLUMP_TOOL', `xorriso did not write ${name} to ${iso}`);
  return { path: `/cdrom/${name}`, sha256: hash('sha256', data), bytes: data.length, from: 'plumpos' };
}

async function manifestEntry(file: string, destination: string, from: string): Promise<ManifestFile> {
  const [sha256, { size }] = await Promise.all([hashFile(file), stat(file)]);
  return { path: destination, sha256, bytes: size, from };
}

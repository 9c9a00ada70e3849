// Builds and caches the Debian system that the lab's heads boot.

import { readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { createReadStream } from 'node:fs';
import path from 'node:path';
import { withCurrentPackages } from '../../host/apt/moving-archive.ts';
import { SQUASHFS_RECIPE, squashTar } from '../../host/squashfs.ts';
import { hashFolder } from '../../cache/hash-files.ts';
import { lock } from '../../cache/lock.ts';
import { labInitrd } from '../lab-initrd.ts';
import { allModules, type LabKernel } from '../lab-kernel.ts';
import { type LabSupplies, resolveOnce } from '../supplies.ts';
import { configureDebian } from './configure-debian.ts';
import { DESKTOP_PACKAGES, HEAD_PACKAGES, type HeadKind } from './packages.ts';
import { writeDebian } from './write-debian.ts';

/** The files that a head boots from. They are in the cache and read-only. */
export interface HeadImage {
  readonly vmlinuz: string;
  readonly initrd: string;
  /** The squashfs layers, lowest first: unpacked packages, their configuration and the kernel modules. */
  readonly layers: readonly [string, string, string];
}

const MODULES = ['virtio_pci', 'virtio_console', 'virtio_blk', 'virtio_net', 'squashfs', 'overlay'];
const KINDS = {
  server: { packages: HEAD_PACKAGES, setup: ['guest/setup'] },
  desktop: { packages: DESKTOP_PACKAGES, setup: ['guest/setup', 'guest/setup-desktop'] },
} as const;
const recipe = (name: string) => path.join(import.meta.dirname, name);

/**
 * Builds a standard Debian without privileges: apt resolves the packages, one tar stream of them becomes a squashfs,
 * and a VM configures them. The first call takes minutes; later calls use the cache.
 */
export async function headImage(
  supplies: LabSupplies,
  kernel: LabKernel,
  kind: HeadKind = 'server',
): Promise<HeadImage> {
  // Labs that start together would each make the same image.
  await using _lock = await lock(path.join(supplies.cacheFolder, `head-${kind}.lock`), supplies);
  const root = await withCurrentPackages(() => unconfigured(supplies, kind));
  const scripts = await Promise.all(KINDS[kind].setup.map((name) => readFile(recipe(name), 'utf8')));
  const config = await configured(supplies, kernel, root, scripts.join(''));
  return { ...(await starter(supplies, kernel)), layers: [root, config, await modules(supplies, kernel)] };
}

async function unconfigured(supplies: LabSupplies, kind: HeadKind): Promise<string> {
  const packages = await resolveOnce(supplies, KINDS[kind].packages);
  const inputs = {
    packages: packages.map((deb) => deb.hash),
    writer: await readFile(recipe('write-debian.ts'), 'utf8'),
    squashfs: SQUASHFS_RECIPE.lz4,
  };
  const base = await supplies.cache.result('head-base', inputs, async (out) => {
    const debs = await supplies.apt.fetch(packages);
    supplies.notice(`making the head's Debian from ${debs.length} packages`);
    const options = { compress: 'lz4', epoch: 0, signal: supplies.signal } as const;
    await squashTar(supplies.image, (tar) => writeDebian(tar, debs), path.join(out, 'root.squashfs'), options);
  });
  return path.join(base.folder, 'root.squashfs');
}

async function configured(supplies: LabSupplies, kernel: LabKernel, base: string, setup: string): Promise<string> {
  const identity = path.basename(path.dirname(base));
  const inputs = { base: identity, setup, configure: await readFile(recipe('guest/configure'), 'utf8') };
  const { folder: directory } = await supplies.cache.result('head-config', inputs, async (out) => {
    supplies.notice('configuring it in a virtual PC (takes a few minutes; the result is cached)');
    await configureDebian(supplies, kernel, base, setup, path.join(out, 'config.squashfs'));
    for (const name of ['.changes.tar', '.configure-initrd', '.setup']) await rm(path.join(out, name), { force: true });
  });
  return path.join(directory, 'config.squashfs');
}

async function modules(supplies: LabSupplies, kernel: LabKernel): Promise<string> {
  const { folder: directory } = await supplies.cache.result(
    'head-modules',
    { kernel: kernel.identity, indexes: 'all', squashfs: SQUASHFS_RECIPE.lz4 },
    async (out) => {
      const work = path.join(out, '.modules.squashfs');
      const options = { compress: 'lz4', epoch: 0, signal: supplies.signal } as const;
      await squashTar(
        supplies.image,
        async (tar) => {
          for (const file of allModules(kernel)) {
            // `lib` is a link in the root, and a directory of that name in a higher layer would hide it.
            const at = `usr/${file.path}`;
            tar.parents(at, () => ({ mode: 0o755, mtime: 0 }));
            const { size } = await stat(file.source);
            await tar.file(at, { mode: 0o644, mtime: 0 }, size, createReadStream(file.source));
          }
        },
        work,
        options,
      );
      await rename(work, path.join(out, 'modules.squashfs'));
    },
  );
  return path.join(directory, 'modules.squashfs');
}

async function starter(supplies: LabSupplies, kernel: LabKernel): Promise<{ vmlinuz: string; initrd: string }> {
  const inputs = { kernel: kernel.identity, guest: await hashFolder(recipe('guest')) };
  const { folder: directory } = await supplies.cache.result('head-initrd', inputs, async (out) => {
    const initrd = await labInitrd(supplies, { kernel, modules: MODULES, programs: { init: recipe('guest/init') } });
    await writeFile(path.join(out, 'initrd'), initrd);
  });
  return { vmlinuz: kernel.vmlinuz, initrd: path.join(directory, 'initrd') };
}

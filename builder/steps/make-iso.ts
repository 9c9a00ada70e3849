// Lays out the files of the ISO, with the boot loaders for BIOS and UEFI, and writes it.
import { createReadStream } from 'node:fs';
import { chmod, copyFile, mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { CONTENTS_FILE, contentsChecksum, type IsoContents } from '../formats/iso-contents.ts';
import { writeFatImage } from '../host/fat-image.ts';
import { writeGrubImage } from '../host/grub-image.ts';
import { writeIso } from '../host/xorriso.ts';
import type { BootMenu } from '../plan/boot-menu.ts';
import { renderMenu } from '../render/menus.ts';
import type { MediaContext } from './media-context.ts';

/** `boot` and `lab` recognise a PlumpOS image by this volume id. */
const VOLUME = 'PLUMPOS';

/** Debian's signed shim, under the name that firmware looks for, and the signed GRUB for CDs that it starts. */
export const SECURE_BOOT_CHAIN = [
  { path: 'EFI/BOOT/BOOTX64.EFI', source: 'usr/lib/shim/shimx64.efi.signed', from: 'shim-signed' },
  {
    path: 'EFI/BOOT/grubx64.efi',
    source: 'usr/lib/grub/x86_64-efi-signed/gcdx64.efi.signed',
    from: 'grub-efi-amd64-signed',
  },
] as const;

/** The paths of one kernel's finished files. */
export interface MediumKernel {
  readonly name: string;
  readonly release: string;
  readonly image: string;
  readonly initrd: string;
  readonly modules: string;
}

/** The contents of the ISO and of the network boot files. */
export interface MediumParts {
  readonly id: string;
  readonly menu: BootMenu;
  readonly kernels: readonly MediumKernel[];
  /** root.squashfs */
  readonly root: string;
  readonly addons: string | undefined;
  /** The text of plumpos/config.json. */
  readonly config: string;
  /** The text of packages/list, which is included for reference. */
  readonly list: string;
  /** Use Debian's signed shim and GRUB. Otherwise an unsigned GRUB is built, which is smaller. */
  readonly secureBoot: boolean;
}

/** Assembles the ISO's directory tree in the step's work directory and writes the image to `out`. */
export async function makeIso(
  media: MediaContext,
  parts: MediumParts,
  contents: Omit<IsoContents, 'files'>,
  out: string,
): Promise<void> {
  const tree = new TreeWriter(path.join(media.folder, 'iso'));
  await addBiosLoader(media, tree, parts);
  const uefi = media.arch !== 'i586';
  if (uefi) await addUefiLoaders(media, tree, parts);
  else await tree.text('plumpos/arch', 'i586\n');
  await addKernels(tree, parts.kernels);
  await addSystem(tree, parts);
  await addContents(tree, contents);
  await writeIso(media.tools, { tree: tree.root, out, volume: VOLUME, uefi, epoch: media.epoch, signal: media.signal });
}

/** Writes files of a medium with modes that do not depend on the umask. */
class TreeWriter {
  readonly root: string;
  /** The paths that have been written. */
  readonly files: string[] = [];

  constructor(root: string) {
    this.root = root;
  }

  async copy(file: string, from: string): Promise<void> {
    await copyFile(from, await this.#place(file));
    await chmod(path.join(this.root, file), 0o644);
  }

  async text(file: string, text: string): Promise<void> {
    await writeFile(await this.#place(file), text);
    await chmod(path.join(this.root, file), 0o644);
  }

  async #place(file: string): Promise<string> {
    this.files.push(file);
    for (let dir = this.root, rest = path.dirname(file).split('/'); ; dir = path.join(dir, rest.shift() ?? '')) {
      await mkdir(dir, { recursive: true });
      await chmod(dir, 0o755);
      if (rest.length === 0 || rest[0] === '.') break;
    }
    return path.join(this.root, file);
  }
}

async function addBiosLoader(media: MediaContext, tree: TreeWriter, parts: MediumParts): Promise<void> {
  await tree.copy('isolinux/isolinux.bin', media.tools.path('usr/lib/ISOLINUX/isolinux.bin'));
  await tree.copy('isolinux/ldlinux.c32', media.tools.path('usr/lib/syslinux/modules/bios/ldlinux.c32'));
  await tree.text('isolinux/isolinux.cfg', renderMenu('isolinux', parts.menu));
  await tree.text('isolinux/boot.msg', renderMenu('isolinuxText', parts.menu));
}

async function addUefiLoaders(media: MediaContext, tree: TreeWriter, parts: MediumParts): Promise<void> {
  await tree.text('boot/grub/grub.cfg', renderMenu('grub', parts.menu));
  // Debian's signed GRUB for CDs searches for this file if there is no configuration next to it.
  await tree.text('.disk/info', `PlumpOS ${parts.menu.version} ${parts.id}\n`);
  await tree.text(idFile(parts.id), '');
  const efi = path.join(media.folder, 'efi.img');
  await writeFatImage(media.tools, efi, await efiLoaders(media, parts), media.epoch);
  await tree.copy('boot/efi.img', efi);
}

/** A file that only this image has. Another system's installer may be plugged in, and it has a .disk/info too. */
function idFile(id: string): string {
  return `.disk/${id}`;
}

async function efiLoaders({ tools, signed, folder }: MediaContext, { id, secureBoot }: MediumParts) {
  const find = [`search --no-floppy --set=root --file /${idFile(id)}`, 'set prefix=($root)/boot/grub'];
  if (secureBoot && signed) {
    const menu = path.join(folder, 'find-medium.cfg');
    await writeFile(menu, [...find, 'source $prefix/grub.cfg', ''].join('\n'));
    const chain = SECURE_BOOT_CHAIN.map((loader) => ({ path: loader.path, source: signed.path(loader.source) }));
    return [...chain, { path: 'boot/grub/grub.cfg', source: menu }];
  }
  const own = path.join(folder, 'bootx64.efi');
  await writeGrubImage(tools, find, own);
  return [{ path: 'EFI/BOOT/BOOTX64.EFI', source: own }];
}

async function addKernels(tree: TreeWriter, kernels: readonly MediumKernel[]): Promise<void> {
  for (const kernel of kernels) {
    await tree.copy(`boot/${kernel.name}/vmlinuz`, kernel.image);
    await tree.copy(`boot/${kernel.name}/initrd.img`, kernel.initrd);
    await tree.copy(`plumpos/modules-${kernel.name}.squashfs`, kernel.modules);
  }
}

async function addSystem(tree: TreeWriter, parts: MediumParts): Promise<void> {
  await tree.copy('plumpos/root.squashfs', parts.root);
  if (parts.addons !== undefined) await tree.copy('plumpos/addons.squashfs', parts.addons);
  await tree.text('plumpos/config.json', parts.config);
  await tree.text('plumpos/id', `${parts.id}\n`);
  await tree.text('packages/list', parts.list);
}

async function addContents(tree: TreeWriter, contents: Omit<IsoContents, 'files'>): Promise<void> {
  const files = tree.files.toSorted().map(async (file) => ({
    path: file,
    sha256: await contentsChecksum(file, createReadStream(path.join(tree.root, file))),
  }));
  await tree.text(CONTENTS_FILE, `${JSON.stringify({ ...contents, files: await Promise.all(files) }, null, 1)}\n`);
}

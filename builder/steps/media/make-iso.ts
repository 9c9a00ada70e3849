// Lays out the files of the ISO, with the boot loaders for BIOS and UEFI, and writes it.
import { createReadStream } from 'node:fs';
import { chmod, copyFile, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { type Alias, aliasIntoBootImage } from '../../formats/iso-alias.ts';
import { CONTENTS_FILE, contentsChecksum, type IsoContents } from '#runtime/common/model/image/iso-contents.ts';
import { writeFatImage } from '../../host/fat-image.ts';
import { writeGrubImage } from '../../host/grub-image.ts';
import { writeIso } from '../../host/xorriso.ts';
import type { BootMenu } from '../../plan/boot-menu.ts';
import type { MinimumRam } from '../../plan/minimum-ram.ts';
import { renderMenu } from '../../render/menus.ts';
import type { MediaContext } from './media-context.ts';

/** `boot` and `lab` recognise a PlumpOS image by this volume id. */
const VOLUME = 'PLUMPOS';
const EFI_IMAGE = 'boot/efi.img';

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
  readonly minimumRamMB: MinimumRam;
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
  const aliases = uefi ? await addUefiLoaders(media, tree, parts) : [];
  if (!uefi) await tree.text('plumpos/arch', 'i586\n');
  await addKernels(tree, parts.kernels);
  await addSystem(tree, parts);
  await addContents(tree, contents);
  const restore = await emptyForNow(aliases.map((alias) => path.join(tree.root, alias.path)));
  const { tools, epoch, signal } = media;
  await writeIso(tools, { tree: tree.root, files: tree.files, out, volume: VOLUME, uefi, epoch, signal });
  if (uefi) await aliasIntoBootImage(out, aliases);
  // The manifest is made from the tree, which must have the files that the ISO shows.
  await restore();
  await rm(path.join(tree.root, EFI_IMAGE), { force: true });
}

/** Truncates files, and returns the function that restores them. */
async function emptyForNow(files: readonly string[]): Promise<() => Promise<unknown>> {
  const contents = await Promise.all(files.map((file) => readFile(file)));
  for (const file of files) await writeFile(file, '');
  return () => Promise.all(files.map((file, i) => writeFile(file, contents[i] as Buffer)));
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
  const config = renderMenu('isolinux', parts.menu);
  await tree.text('isolinux/isolinux.cfg', config);
  // SAY reaches only the screen. The character DC4 sends a DISPLAY file only to the serial port.
  await tree.text('isolinux/serial.msg', `\x14\n${config.match(/(?<=^SAY ).*\n/gm)?.join('')}\x17`);
}

/**
 * Firmware finds the loaders of a CD or a raw stick in a FAT image, and those of a stick with copied files in EFI/BOOT.
 * @returns where in that image these files are, so that the ISO stores them once
 */
async function addUefiLoaders(media: MediaContext, tree: TreeWriter, parts: MediumParts): Promise<Alias[]> {
  await tree.text('boot/grub/grub.cfg', renderMenu('grub', parts.menu));
  // The GRUB of a stick with several systems reads this file when it boots the ISO as a file.
  await tree.text('boot/grub/loopback.cfg', 'source /boot/grub/grub.cfg\n');
  // Debian's signed GRUB for CDs searches for this file if there is no configuration next to it.
  await tree.text('.disk/info', `PlumpOS ${parts.menu.version} ${parts.id}\n`);
  await tree.text(idFile(parts.id), '');
  const [efi, loaders] = [path.join(tree.root, EFI_IMAGE), await efiLoaders(media, parts)];
  await writeFatImage(media.tools, efi, loaders, media.epoch);
  const image = await readFile(efi);
  const aliases: Alias[] = [];
  for (const loader of loaders.filter((one) => one.path.startsWith('EFI/'))) {
    await tree.copy(loader.path, loader.source);
    const bytes = await readFile(loader.source);
    aliases.push({ path: loader.path, offset: image.indexOf(bytes), length: bytes.length });
  }
  return aliases;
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

/** There must be no ventoy.dat. With it, Ventoy adds none of its files, but its grub2 mode still starts one of them. */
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

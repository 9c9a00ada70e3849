// Writes pxe/, the TFTP root for network boots.
import { copyFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { type CpioEntry, writeCpio } from '../../formats/cpio.ts';
import type { Tools } from '../../host/tool-tree.ts';
import { renderMenu } from '../../render/menus.ts';
import type { MediumKernel, MediumParts } from './make-iso.ts';
import type { MediaContext } from './media-context.ts';

/** Maps the name of each boot loader in the TFTP root to its path in the tool tree. */
const LOADERS = {
  'pxelinux.0': 'usr/lib/PXELINUX/pxelinux.0',
  'ldlinux.c32': 'usr/lib/syslinux/modules/bios/ldlinux.c32',
  'undionly.kpxe': 'usr/lib/ipxe/undionly.kpxe',
} as const;

/** Only the 64-bit image has these: iPXE for UEFI, and the modules with which pxelinux chooses an image by CPU. */
const AMD64_LOADERS = {
  'snponly.efi': 'usr/lib/ipxe/snponly.efi',
  'ifcpu64.c32': 'usr/lib/syslinux/modules/bios/ifcpu64.c32',
  'libcom32.c32': 'usr/lib/syslinux/modules/bios/libcom32.c32',
} as const;

const SIGNED_LOADERS = {
  'shimx64.efi': 'usr/lib/shim/shimx64.efi.signed',
  'grubx64.efi': 'usr/lib/grub/x86_64-efi-signed/grubnetx64.efi.signed',
} as const;

/**
 * Writes the boot loaders, their configurations, the kernels and the initrds to `out`. The system is written twice: as
 * root.cpio for boot loaders that load everything, and as the files in plumpos/ for plumpos.root=URL.
 */
export async function makePxe(media: MediaContext, parts: MediumParts, out: string): Promise<void> {
  const place = async (file: string) => {
    const target = path.join(out, file);
    await mkdir(path.dirname(target), { recursive: true });
    return target;
  };
  const copyLoaders = async (tools: Tools, loaders: Readonly<Record<string, string>>) => {
    for (const [file, source] of Object.entries(loaders)) await copyFile(tools.path(source), await place(file));
  };
  await copyLoaders(media.tools, LOADERS);
  if (media.signed) await copyLoaders(media.signed, SIGNED_LOADERS);
  if (parts.menu.is64Bit) {
    await copyLoaders(media.tools, AMD64_LOADERS);
    await writeFile(await place('grub/grub.cfg'), renderMenu('grubNet', parts.menu));
  }
  await writeFile(await place('pxelinux.cfg/default'), renderMenu('pxelinux', parts.menu));
  await writeFile(await place('plumpos.ipxe'), renderMenu('ipxe', parts.menu));
  await writeFile(await place('dnsmasq.conf.example'), renderMenu('dnsmasq', parts.menu));
  for (const kernel of parts.kernels) {
    await copyFile(kernel.image, await place(`${kernel.name}/vmlinuz`));
    await copyFile(kernel.initrd, await place(`${kernel.name}/initrd.img`));
    await writeFile(await place(`${kernel.name}/modules.cpio`), await modulesCpio(kernel, media.epoch));
  }
  const system = await systemEntries(parts);
  await writeFile(
    await place('root.cpio'),
    writeCpio(
      system.map((entry) => ({ ...entry, path: `medium/${entry.path}` })),
      media.epoch,
    ),
  );
  for (const entry of system) await writeFile(await place(entry.path), entry.data);
  // A node that boots with plumpos.root= downloads every file in this list (rootfs/initrd/lib/plumpos/fetch.sh).
  const names = system.map((entry) => path.basename(entry.path)).filter((name) => name !== 'id');
  await writeFile(await place('plumpos/files'), names.map((name) => `${name}\n`).join(''));
}

async function modulesCpio(kernel: MediumKernel, epoch: number): Promise<Buffer> {
  const data = await readFile(kernel.modules);
  return writeCpio([{ path: `medium/plumpos/modules-${kernel.name}.squashfs`, kind: 'file', data }], epoch);
}

async function systemEntries(parts: MediumParts): Promise<(CpioEntry & { kind: 'file' })[]> {
  const file = (name: string, data: Uint8Array) => ({ path: `plumpos/${name}`, kind: 'file' as const, data });
  return [
    file('root.squashfs', await readFile(parts.root)),
    ...(parts.addons === undefined ? [] : [file('addons.squashfs', await readFile(parts.addons))]),
    file('config.json', Buffer.from(parts.config)),
    file('id', Buffer.from(`${parts.id}\n`)),
  ];
}

// Writes pxe/, the TFTP root for network boots.
import { copyFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { type CpioEntry, writeCpio } from '../formats/cpio.ts';
import { renderMenu } from '../render/menus.ts';
import type { MediumKernel, MediumParts } from './make-iso.ts';
import type { MediaContext } from './media-context.ts';

/** Maps the name of each boot loader in the TFTP root to its path in the tool tree. */
const LOADERS = {
  'pxelinux.0': 'usr/lib/PXELINUX/pxelinux.0',
  'ldlinux.c32': 'usr/lib/syslinux/modules/bios/ldlinux.c32',
  'undionly.kpxe': 'usr/lib/ipxe/undionly.kpxe',
  'snponly.efi': 'usr/lib/ipxe/snponly.efi',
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
  for (const [file, source] of Object.entries(LOADERS)) await copyFile(media.tools.path(source), await place(file));
  for (const [file, source] of Object.entries(SIGNED_LOADERS))
    await copyFile(media.signed.path(source), await place(file));
  await writeFile(await place('pxelinux.cfg/default'), renderMenu('pxelinux', parts.menu));
  await writeFile(await place('grub/grub.cfg'), renderMenu('grubNet', parts.menu));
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

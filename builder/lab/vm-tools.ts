// Locates QEMU and its firmware in an unpacked tool tree.

import path from 'node:path';
import { type OpenToolsOptions, openTools } from '../host/open-tools.ts';
import type { Tools } from '../host/tool-tree.ts';
import type { VmTools } from './types.ts';

/** The directories that hold the ROMs of QEMU's machines and devices. */
const ROM_DIRECTORIES = ['usr/share/seabios', 'usr/share/qemu', 'usr/lib/ipxe/qemu'];

/** QEMU runs outside /usr here, so it must be given the paths of its ROMs and modules. */
export function vmToolsOf(tools: Tools): VmTools {
  const command = tools.command('qemu-system-x86_64');
  const roms = ROM_DIRECTORIES.flatMap((directory) => ['-L', path.join(tools.root, directory)]);
  const modules = path.join(tools.root, 'usr/lib/x86_64-linux-gnu/qemu');
  // The emulator spends a fifth of its time on lookups of translated code, which are faster with huge pages.
  const env = { QEMU_MODULE_DIR: modules, GLIBC_TUNABLES: 'glibc.malloc.hugetlb=1' };
  return {
    qemu: { file: command.file, args: [...command.args, ...roms], env },
    path: (inPackage) => tools.path(inPackage),
  };
}

/** QEMU and its firmware, unpacked into the cache on first use. */
export async function openVmTools(options: OpenToolsOptions): Promise<VmTools> {
  return vmToolsOf(await openTools('vm', options));
}

// Builds an unsigned GRUB for UEFI from Debian's modules, for media without Secure Boot.
import { writeFile } from 'node:fs/promises';
import type { Tools } from './tool-tree.ts';

/** Only the modules needed to find the medium and show the menu, which keeps the image below 1 MB. */
const MODULES =
  'iso9660 fat part_msdos part_gpt linux normal search search_fs_file configfile serial ' +
  'terminal boot echo test all_video efi_gop video minicmd reboot halt';

/** @param find the commands that GRUB runs first, to locate the medium. */
export async function writeGrubImage(tools: Tools, find: readonly string[], out: string): Promise<void> {
  const embedded = `${out}.cfg`;
  await writeFile(embedded, [...find, 'normal', ''].join('\n'));
  const modules = tools.path('usr/lib/grub/x86_64-efi');
  const args = ['-O', 'x86_64-efi', '-d', modules, '-c', embedded, '-p', '/boot/grub', '-o', out];
  await tools.run('grub-mkimage', [...args, ...MODULES.split(' ')]);
}

// Writes the bootable ISO with xorriso.
import type { Tools } from './tool-tree.ts';

/** A hybrid ISO boots from a CD or a USB stick, with BIOS (isolinux) or UEFI (the FAT image). */
export interface HybridIso {
  readonly tree: string;
  /** The files of the tree. With UEFI, their data follows the boot images in this order. */
  readonly files: readonly string[];
  readonly out: string;
  readonly volume: string;
  readonly epoch: number;
  /** If false, the tree has no boot/efi.img and the ISO boots only with a BIOS. */
  readonly uefi: boolean;
  readonly signal?: AbortSignal;
}

/**
 * Writes a reproducible ISO from a tree that contains isolinux/isolinux.bin and boot/efi.img. The size is a multiple of
 * a cylinder (1 MiB), which old BIOSes expect of a USB stick. xorriso's 300 kB of padding against the read-ahead of CD
 * drives is disabled with UEFI, because the image ends with the backup GPT, which is never read from a CD.
 */
export async function writeIso(tools: Tools, iso: HybridIso): Promise<void> {
  await tools.run('xorriso', mkisofsArgs(tools, iso, isoDate(iso.epoch)), {
    env: { SOURCE_DATE_EPOCH: String(iso.epoch) },
    ...(iso.signal ? { cancelSignal: iso.signal } : {}),
  });
}

function mkisofsArgs(tools: Tools, iso: HybridIso, date: string): string[] {
  return [
    ['-as', 'mkisofs', '-quiet', '-R', '-J', '-joliet-long', '-V', iso.volume, '-uid', '0', '-gid', '0'],
    // Archivers that read an ISO as a stream fail at files that overlap, and the loaders are visible as files.
    iso.uefi ? ['-no-pad', '-hide', 'efi.img', '-hide-joliet', 'efi.img'] : [],
    [
      '-b',
      'isolinux/isolinux.bin',
      '-c',
      'isolinux/boot.cat',
      '-no-emul-boot',
      '-boot-load-size',
      '4',
      '-boot-info-table',
    ],
    ['-isohybrid-mbr', tools.path('usr/lib/ISOLINUX/isohdpfx.bin')],
    iso.uefi ? ['-eltorito-alt-boot', '-e', 'boot/efi.img', '-no-emul-boot', '-isohybrid-gpt-basdat'] : [],
    [`--modification-date=${date}00`, '--set_all_file_dates', `${date}00`, '--gpt_disk_guid', 'modification-date'],
    ['-o', iso.out, iso.tree],
    iso.uefi ? sortWeights(iso.files) : [],
  ].flat();
}

/** Gives each file its own weight. In an ISO with the hidden efi.img, xorriso would otherwise order them by inode. */
function sortWeights(files: readonly string[]): string[] {
  const ordered = new Set(['isolinux/isolinux.bin', 'boot/efi.img', ...files]);
  return [...ordered].flatMap((file, index) => ['--sort-weight', `${-1 - index}`, `/${file}`]);
}

/** YYYYMMDDhhmmss in UTC. */
function isoDate(epoch: number): string {
  return new Date(epoch * 1000).toISOString().replace(/\D/g, '').slice(0, 14);
}

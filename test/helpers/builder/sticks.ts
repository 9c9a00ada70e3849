// Makes USB sticks from the ISO as Rufus and Ventoy do, without root.
import { mkdirSync, readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { testTools } from '../common/test-tools.ts';

const [SECTOR, MB] = [512, 2 ** 20];
const TYPE = { fat32: 0x0c, exfat: 0x07, efi: 0xef } as const;
const MTOOLS = { env: { MTOOLS_SKIP_CHECK: '1' } };

/** Copies the ISO's files to FAT32, and installs SYSLINUX with a configuration that loads the ISO's own. */
export async function fatStick(iso: string, directory: string): Promise<string> {
  const [image, tools] = [await testTools('image'), await testTools('hardware')];
  const [files, volume] = [path.join(directory, 'files'), path.join(directory, 'fat')];
  // Windows reads the Joliet names.
  await image.run('xorriso', ['-read_fs', 'norock', '-osirrox', 'on', '-indev', iso, '-extract', '/', files]);
  writeFileSync(
    path.join(files, 'syslinux.cfg'),
    'DEFAULT iso\nLABEL iso\n  CONFIG /isolinux/isolinux.cfg\n  APPEND /isolinux/\n',
  );
  await fatVolume(volume, 128, files, '-F', '-H', '2048');
  // The installer calls mtools through the shell.
  const bin = path.join(directory, 'bin');
  mkdirSync(bin);
  for (const name of ['mcopy', 'mattrib', 'mmove']) {
    const { file, args } = image.command(name);
    writeFileSync(path.join(bin, name), `#!/bin/sh\nexec '${[file, ...args].join("' '")}' "$@"\n`, { mode: 0o755 });
  }
  await tools.run('syslinux', ['--install', volume], { env: { PATH: `${bin}:/usr/bin:/bin`, ...MTOOLS.env } });
  const bootCode = readFileSync(tools.path('usr/lib/syslinux/mbr/mbr.bin'));
  return writeDisk(directory, bootCode, [{ type: TYPE.fat32, bytes: readFileSync(volume) }]);
}

/** Puts the ISO as a file on exFAT, beside a small partition with a GRUB that boots it through a loop device. */
export async function exfatStick(iso: string, directory: string): Promise<string> {
  const [image, tools] = [await testTools('image'), await testTools('hardware')];
  const name = 'my PlumpOS (1).ISO';
  const [data, efi, files, menu] = ['data', 'efi', 'files', 'menu'].map((part) => path.join(directory, part)) as [
    string,
    string,
    string,
    string,
  ];
  writeFileSync(data, '');
  truncateSync(data, 128 * MB);
  await tools.run('mkfs.exfat', ['-c', '32K', data]);
  const volume = readFileSync(data);
  addToExfat(volume, name, readFileSync(iso));
  mkdirSync(path.join(files, 'EFI/BOOT'), { recursive: true });
  const commands = [`loopback loop "(hd0,msdos1)/${name}"`, 'set root=(loop)', 'configfile /boot/grub/loopback.cfg'];
  writeFileSync(path.join(files, 'grub.cfg'), `${commands.join('\n')}\n`);
  writeFileSync(menu, 'search --set=root --file /grub.cfg\nconfigfile /grub.cfg\n');
  const modules = 'part_msdos fat exfat iso9660 loopback linux normal configfile search serial terminal test all_video';
  const output = ['-o', path.join(files, 'EFI/BOOT/BOOTX64.EFI'), '-d', image.path('usr/lib/grub/x86_64-efi')];
  await image.run('grub-mkimage', ['-O', 'x86_64-efi', '-p', '/', '-c', menu, ...output, ...modules.split(' ')]);
  await fatVolume(efi, 8, files);
  return writeDisk(directory, Buffer.alloc(0), [
    { type: TYPE.exfat, bytes: volume },
    { type: TYPE.efi, bytes: readFileSync(efi) },
  ]);
}

async function fatVolume(file: string, megabytes: number, files: string, ...options: string[]): Promise<void> {
  const image = await testTools('image');
  const geometry = ['-T', `${(megabytes * MB) / SECTOR}`, '-h', '64', '-s', '32'];
  await image.run('mformat', ['-C', '-i', file, ...geometry, ...options, '::'], MTOOLS);
  const entries = readdirSync(files).map((entry) => path.join(files, entry));
  await image.run('mcopy', ['-s', '-i', file, ...entries, '::'], MTOOLS);
}

/** Writes a disk with an MBR. Its first partition is the active one, and begins at 1 MB. */
function writeDisk(
  directory: string,
  bootCode: Buffer,
  partitions: readonly { type: number; bytes: Buffer }[],
): string {
  const start = Buffer.alloc(MB);
  bootCode.copy(start);
  start.writeUInt16LE(0xaa55, 510);
  let sector = MB / SECTOR;
  for (const [index, { type, bytes }] of partitions.entries()) {
    const entry = start.subarray(446 + 16 * index);
    entry.set([index === 0 ? 0x80 : 0, 0xfe, 0xff, 0xff, type, 0xfe, 0xff, 0xff]);
    entry.writeUInt32LE(sector, 8);
    entry.writeUInt32LE(bytes.length / SECTOR, 12);
    sector += bytes.length / SECTOR;
  }
  const file = path.join(directory, 'stick.img');
  writeFileSync(file, Buffer.concat([start, ...partitions.map(({ bytes }) => bytes)]));
  return file;
}

/** Adds one contiguous file to an empty volume. Debian has no tool that writes to exFAT without mounting it. */
function addToExfat(volume: Buffer, name: string, content: Buffer): void {
  const clusterBytes = SECTOR << (volume[109] ?? 0);
  const cluster = (number: number) => volume.subarray(volume.readUInt32LE(88) * SECTOR + (number - 2) * clusterBytes);
  // The allocation bitmap is in cluster 2, and the root directory is the last of the volume's own structures.
  const [bitmap, root, first] = [cluster(2), cluster(volume.readUInt32LE(96)), volume.readUInt32LE(96) + 1];
  content.copy(cluster(first));
  for (let bit = first - 2; bit < first - 2 + Math.ceil(content.length / clusterBytes); bit++)
    bitmap[bit >> 3] = (bitmap[bit >> 3] ?? 0) | (1 << (bit & 7));
  const checksum = (bytes: Uint8Array) => bytes.reduce((sum, byte) => (((sum << 15) | (sum >> 1)) + byte) & 0xffff, 0);
  const names = (name.match(/.{1,15}/g) ?? []).map((part) =>
    Buffer.concat([Buffer.from([0xc1, 0]), Buffer.from(part, 'utf16le')], 32),
  );
  const entries = Buffer.concat([Buffer.alloc(64), ...names]);
  entries.set([0x85, 1 + names.length, 0, 0, 0x20]);
  entries.set([0xc0, 3, 0, name.length], 32);
  entries.writeUInt16LE(checksum(Buffer.from(name.toUpperCase(), 'utf16le')), 36);
  for (const at of [40, 56]) entries.writeBigUInt64LE(BigInt(content.length), at);
  entries.writeUInt32LE(first, 52);
  entries.writeUInt16LE(checksum(Buffer.concat([entries.subarray(0, 2), entries.subarray(4)])), 2);
  let free = 0;
  while (root[free] !== 0) free += 32;
  entries.copy(root, free);
}

// Builds the initrd of one kernel: busybox, /init and the modules that are needed to read the medium.
import { readdir, readFile, readlink, stat } from 'node:fs/promises';
import path from 'node:path';
import { constants, gzipSync, zstdCompressSync } from 'node:zlib';
import { type CpioEntry, writeCpio } from '../../formats/cpio.ts';
import type { KernelConfig } from '../../formats/kernel-config.ts';
import { run } from '../../host/exec.ts';
import { type ModuleFile, moduleEntries } from '../kernel/pack-modules.ts';

export interface InitrdParts {
  /** The kernel's name, for /etc/plumpos/kernel. */
  readonly name: string;
  /** The image id, for /etc/plumpos/id. The initrd accepts only a medium with the same id. */
  readonly image: string;
  /** The MD5 sums of the layers by their names, for /etc/plumpos/sums. An old CPU computes no other sum as fast. */
  readonly sums: Readonly<Record<string, string>>;
  /** The path of the static busybox. */
  readonly busybox: string;
  /** The path of rootfs/initrd, which contains /init and its scripts. */
  readonly files: string;
  readonly modules: readonly ModuleFile[];
  readonly release: string;
  readonly config: KernelConfig | undefined;
  readonly epoch: number;
}

/** Returns the compressed cpio archive. */
export async function makeInitrd(parts: InitrdParts): Promise<Buffer> {
  const text = (file: string, content: string): CpioEntry => ({ path: file, kind: 'file', data: Buffer.from(content) });
  const entries: CpioEntry[] = [
    ...['dev', 'etc', 'proc', 'run', 'sys', 'tmp'].map((directory): CpioEntry => ({ path: directory, kind: 'folder' })),
    // The kernel opens the console for /init before /dev can be mounted.
    { path: 'dev/console', kind: 'device', major: 5, minor: 1 },
    { path: 'bin/busybox', kind: 'file', mode: 0o755, data: await readFile(parts.busybox) },
    ...(await applets(parts.busybox)),
    // The kernel runs modprobe itself, for example to load a file system or a checksum algorithm.
    { path: 'sbin/modprobe', kind: 'link', target: '../bin/busybox' },
    text('etc/plumpos/id', `${parts.image}\n`),
    text('etc/plumpos/kernel', `${parts.name}\n`),
    text(
      'etc/plumpos/sums',
      Object.entries(parts.sums)
        .map(([name, sum]) => `${sum} ${name}\n`)
        .join(''),
    ),
    ...(await ownFiles(parts.files, '')),
    ...(await moduleEntries(parts.modules)),
  ];
  return padded(compress(writeCpio(entries, parts.epoch), parts));
}

/** Debian's busybox selects an applet by the name it is called with, so each applet needs a link. */
async function applets(busybox: string): Promise<CpioEntry[]> {
  const names = (await run(busybox, ['--list'])).stdout.split('\n').filter((name) => name !== '' && name !== 'busybox');
  return names.map((name) => ({ path: `bin/${name}`, kind: 'link', target: 'busybox' }));
}

async function ownFiles(directory: string, below: string): Promise<CpioEntry[]> {
  const found: CpioEntry[] = [];
  for (const entry of await readdir(path.join(directory, below), { withFileTypes: true })) {
    const file = path.posix.join(below, entry.name);
    const full = path.join(directory, file);
    if (entry.isDirectory()) found.push(...(await ownFiles(directory, file)));
    else if (entry.isSymbolicLink()) found.push({ path: file, kind: 'link', target: await readlink(full) });
    else {
      // Keep only the executable bit, because the rest of the mode depends on the umask of the checkout.
      const isExecutable = ((await stat(full)).mode & 0o100) !== 0;
      found.push({ path: file, kind: 'file', mode: isExecutable ? 0o755 : 0o644, data: await readFile(full) });
    }
  }
  return found;
}

/** Pads to a multiple of 4 bytes. The EFI stub concatenates initrds as they are, and each one must be aligned. */
function padded(initrd: Buffer): Buffer {
  return Buffer.concat([initrd], Math.ceil(initrd.length / 4) * 4);
}

/** Limits the zstd window to 4 MB, because the kernel allocates it while RAM is short. */
const WINDOW_LOG = 22;

/** Compresses with zstd, or with gzip if the kernel lacks zstd support (before 5.9, or not configured). */
function compress(cpio: Buffer, kernel: Pick<InitrdParts, 'release' | 'config'>): Buffer {
  if (!unpacksZstd(kernel)) return gzipSync(cpio, { level: 9 });
  return zstdCompressSync(cpio, {
    params: {
      // Level 19 saves 0.3 MB and takes six times as long, while no other step can run.
      [constants.ZSTD_c_compressionLevel]: 12,
      [constants.ZSTD_c_windowLog]: WINDOW_LOG,
      // The kernel verifies the checksum, so a corrupt initrd fails at once and not somewhere inside busybox.
      [constants.ZSTD_c_checksumFlag]: 1,
    },
  });
}

function unpacksZstd({ release, config }: Pick<InitrdParts, 'release' | 'config'>): boolean {
  if (config) return config.has('RD_ZSTD');
  const [, major, minor] = /^(\d+)\.(\d+)/.exec(release) ?? [];
  return Number(major) > 5 || (Number(major) === 5 && Number(minor) >= 9);
}

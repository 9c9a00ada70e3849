// Creates squashfs images from tar streams.
import { PlumpError } from '#runtime/common/base/errors.ts';
import { TarWriter } from '../formats/tar-writer.ts';
import { makeSound } from './sound-squashfs.ts';
import type { Tools } from './tool-tree.ts';
import type { Arch } from '../plan/arch.ts';

export interface SquashfsOptions {
  readonly compress: keyof typeof SQUASHFS_ARGS;
  /** The time of the file system, in seconds since 1970. Later file times are clamped to it. */
  readonly epoch: number;
  readonly signal?: AbortSignal;
  readonly arch?: Arch;
}

/** Part of the cache key of each step that makes a squashfs. Increment it if the same files give different bytes. */
export const SQUASHFS_RECIPE = { zstd: 4, lz4: 2, xz: 2 } as const;

/**
 * With zstd, 1 MB blocks would save 3 MB on the medium, but cost time and 32 MB of RAM on a small node. Level 22 saves
 * 1 % and takes twice as long, and level 13 costs 4 %.
 */
const SQUASHFS_ARGS = {
  zstd: ['-comp', 'zstd', '-Xcompression-level', '15', '-b', '256K'],
  /** For images that are read on this machine. They are twice as large as with zstd, but very fast to create. */
  lz4: ['-comp', 'lz4', '-b', '256K'],
  xz: ['-comp', 'xz', '-Xbcj', 'x86', '-b', '1M'],
} as const;

/**
 * Creates a squashfs from the entries that `write` produces. Owners and modes come from the tar stream, so they do not
 * depend on the user or the umask. `write` is called again if the first result is corrupt.
 */
export async function squashTar(
  tools: Tools,
  write: (tar: TarWriter) => Promise<void>,
  out: string,
  options: SquashfsOptions,
): Promise<void> {
  await makeSound(tools, out, (extraArgs) => pack(tools, write, out, options, extraArgs), options.signal);
}

async function pack(
  tools: Tools,
  write: (tar: TarWriter) => Promise<void>,
  out: string,
  options: SquashfsOptions,
  extraArgs: readonly string[],
): Promise<void> {
  const tar = new TarWriter();
  const args = [
    '-noappend',
    '-quiet',
    '-no-progress',
    '-no-xattrs',
    // Allow file handles, which are off by default for tar input. The lab's head needs them (lab/head/guest/init).
    '-exports',
    '-root-mode',
    '755',
    ...SQUASHFS_ARGS[options.compress],
    // Linux keeps several blocks of each squashfs in RAM, which a PC with 48 MB cannot spare. The last size applies.
    ...(options.arch === 'i586' ? ['-b', '64K'] : []),
    ...extraArgs,
  ];
  const packing = tools.run('mksquashfs', ['-', out, '-tar', ...args], {
    input: tar.stream,
    env: { SOURCE_DATE_EPOCH: String(options.epoch), ...asRoot(tools) },
    ...(options.signal ? { cancelSignal: options.signal } : {}),
  });
  const writing = write(tar).then(
    () => tar.end(),
    (error: Error) => {
      tar.fail(error);
      throw error;
    },
  );
  const [written, packed] = await Promise.allSettled([writing, packing]);
  const errors = [written, packed].flatMap((outcome) =>
    outcome.status === 'rejected' ? [outcome.reason as Error] : [],
  );
  if (errors.length > 0) throw errors.find(isOriginalError) ?? errors[0];
}

/**
 * The root directory is not in the tar stream, so it would belong to the current user, and mksquashfs 4.5 ignores
 * -root-uid here. fakeroot makes mksquashfs believe that it runs as root; without a real key it does nothing else.
 */
function asRoot(tools: Tools): Record<string, string> {
  const library = tools.path('usr/lib/x86_64-linux-gnu/libfakeroot/libfakeroot-sysv.so');
  return { LD_PRELOAD: library, FAKEROOTKEY: '0' };
}

/** If the writer or mksquashfs fails, so does the other. This tells the original error from the broken stream. */
function isOriginalError(error: Error): boolean {
  const { code, syscall } = error as NodeJS.ErrnoException;
  return error instanceof PlumpError || (syscall !== undefined && code !== 'EPIPE');
}

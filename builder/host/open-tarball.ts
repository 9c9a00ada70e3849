// Opens compressed tarballs and Debian packages as plain tar streams.
import { closeSync, createReadStream, openSync, readSync } from 'node:fs';
import { pipeline, type Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { execa } from 'execa';
import { type FileType, identifyFile, SIGNATURE_BYTES } from '../formats/file-type.ts';
import type { ToolCommand, Tools } from './tool-tree.ts';

/** The program that decompresses each format, with its options. Debian's zstd also reads LZ4 frames. */
const DECOMPRESSORS: Partial<Record<FileType, readonly [string, ...string[]]>> = {
  xz: ['xz'],
  lzma: ['xz'],
  lzip: ['xz'],
  // Without --long, zstd rejects archives that were made with a window above 128 MiB.
  zstd: ['zstd', '--long=31'],
  lz4: ['zstd'],
  bzip2: ['bzip2'],
};

/**
 * Opens a tarball as a plain tar stream. The compression is detected from the content; any other file is passed on
 * unchanged for the tar reader to judge. Decompression errors are emitted on the stream.
 */
export function openTarball(tools: Pick<Tools, 'command'>, file: string): Readable {
  const type = identifyFile(readHead(file));
  // pipeline destroys both streams when either fails, so the error reaches the reader through the gunzip stream.
  if (type === 'gzip') return pipeline(createReadStream(file), createGunzip(), () => {});
  const [program, ...options] = (type && DECOMPRESSORS[type]) ?? [];
  if (program === undefined) return createReadStream(file);
  // The data goes through standard input so that the program cannot draw conclusions from the file's name.
  return outputOf(tools.command(program), ['-dc', ...options], file);
}

/** Opens the files of a Debian package as a tar stream. dpkg-deb is installed wherever apt is. */
export function openDeb(file: string): Readable {
  return outputOf({ file: 'dpkg-deb', args: [] }, ['--fsys-tarfile', file]);
}

function readHead(file: string): Buffer {
  const head = Buffer.alloc(SIGNATURE_BYTES);
  const fd = openSync(file, 'r');
  try {
    return head.subarray(0, readSync(fd, head));
  } finally {
    closeSync(fd);
  }
}

/** Returns a program's output. The stream fails if the program fails, even after the last byte. */
function outputOf(program: ToolCommand, args: readonly string[], input?: string): Readable {
  const stdin = input === undefined ? 'ignore' : { file: input };
  const child = execa(program.file, [...program.args, ...args], { stdin, buffer: { stdout: false } });
  return child.readable({ from: 'stdout' });
}

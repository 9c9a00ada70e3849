// Reads a tar stream entry by entry and reports damage with its cause.
import { Readable, Transform } from 'node:stream';
import { extract, type Header } from 'tar-stream';
import { messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import { type FileType, identifyFile } from './file-type.ts';
import { decodeTarEntry, type TarEntry } from './tar-entry.ts';
import { TarTap } from './tar-tap.ts';

/** An entry and its content. A caller that asks for the content must read it to the end. */
export interface TarItem {
  readonly entry: TarEntry;
  content(): Readable;
}

/**
 * Reads an uncompressed tar stream. Content that the caller does not ask for is skipped.
 * @throws PlumpError PLUMP_PACKAGE naming `where`, for a damaged or truncated archive and for unsupported entries.
 */
export async function* readTar(stream: Readable, where: string): AsyncGenerator<TarItem> {
  // The "unknown format" is the V7 format, whose headers have a checksum but no magic number.
  const unpack = extract({ allowUnknownFormat: true } as Parameters<typeof extract>[0]);
  const tap = new TarTap();
  const observer = observe(tap);
  for (const source of [stream, observer]) source.on('error', (error) => unpack.destroy(error));
  stream.pipe(observer).pipe(unpack);
  try {
    for await (const part of unpack) {
      const header = part.header as Header & { readonly byteOffset: number };
      const typeFlag = tap.enter(header.byteOffset, header.type === 'directory' ? 0 : header.size);
      const entry = decodeTarEntry(header, typeFlag, where);
      let taken = false;
      if (entry) {
        const content = () => {
          taken = true;
          return Readable.from(readContent(part as unknown as AsyncIterable<Uint8Array>, where));
        };
        yield { entry, content };
      }
      if (!taken) part.resume();
    }
    if (!tap.hasEndMarker)
      throw new Error(tap.head.length === 0 ? 'it is empty' : 'it is truncated (the end-of-archive marker is missing)');
  } catch (error) {
    const type = identifyFile(tap.head);
    throw type === undefined || type === 'tar' || error instanceof PlumpError
      ? damaged(error, where)
      : wrongType(type, where);
  } finally {
    stream.destroy();
    observer.destroy();
    unpack.destroy();
  }
}

function observe(tap: TarTap): Transform {
  return new Transform({
    transform(chunk: Buffer, _encoding, done) {
      try {
        tap.push(chunk);
      } catch (error) {
        return done(error as Error);
      }
      done(null, chunk);
    },
  });
}

/** Passes on the content of an entry and names the archive if it ends early. */
async function* readContent(content: AsyncIterable<Uint8Array>, where: string): AsyncGenerator<Uint8Array> {
  try {
    yield* content;
  } catch (error) {
    throw damaged(error, where);
  }
}

const TYPE_HINTS: Partial<Record<FileType, string>> = {
  HTML: 'the download returned a web page; fetch the file again',
  'Git LFS pointer': "run 'git lfs pull' to fetch the real file",
  'Debian package': 'convert it: dpkg-deb --fsys-tarfile NAME.deb > NAME.tar',
};

function wrongType(type: FileType, where: string): PlumpError {
  return new PlumpError('PLUMP_PACKAGE', `${where} contains ${type} data, not a tar archive`, {
    hint: TYPE_HINTS[type] ?? 'unpack it, then pack the files once: tar -C DIRECTORY -czf NAME.tar.gz .',
  });
}

function damaged(error: unknown, where: string): PlumpError {
  if (error instanceof PlumpError) return error;
  return new PlumpError('PLUMP_PACKAGE', `${where} is damaged or not a tarball: ${reason(error)}`, {
    cause: error,
    hint: 'create or copy it again',
  });
}

/** For a failed decompressor, returns its own message instead of execa's, which is mostly the command line. */
function reason(error: unknown): string {
  const stderr = (error as { stderr?: unknown }).stderr;
  if (typeof stderr === 'string' && stderr.trim() !== '') return stderr.trim().split('\n')[0] ?? '';
  const message = messageOf(error).split('\n')[0] ?? '';
  return message.startsWith('Invalid tar header') ? 'a tar header is invalid' : message;
}

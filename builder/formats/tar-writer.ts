// Writes tar streams, which the builder feeds to mksquashfs and zstd.
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { pack } from 'tar-stream';

/** The owner, mode and time of an entry. The owner defaults to root, and the time is in seconds since 1970. */
export interface TarAttributes {
  readonly mode: number;
  readonly mtime: number;
  readonly uid?: number;
  readonly gid?: number;
}

/** Writes entries one at a time; await each before the next. Writing blocks unless `stream` is being read. */
export class TarWriter {
  readonly #pack = pack();
  readonly #directories = new Set<string>();
  #ended = false;
  readonly stream: Readable = Readable.from(this.#pack, { objectMode: false });

  /** Writes a directory unless it has been written already. */
  folder(path: string, attributes: TarAttributes): void {
    if (this.#directories.has(path)) return;
    this.#directories.add(path);
    this.#pack.entry({ name: `${path}/`, type: 'directory', ...header(attributes) });
  }

  /** Writes the parent directories of `path` that have not been written yet. */
  parents(path: string, attributes: (directory: string) => TarAttributes): void {
    for (let slash = path.indexOf('/'); slash > 0; slash = path.indexOf('/', slash + 1)) {
      const directory = path.slice(0, slash);
      this.folder(directory, attributes(directory));
    }
  }

  /** Writes a file of `size` bytes from a stream. */
  async file(path: string, attributes: TarAttributes, size: number, content: NodeJS.ReadableStream): Promise<void> {
    const entry = this.#pack.entry({ name: path, type: 'file', size, ...header(attributes) });
    await pipeline(content, entry as unknown as NodeJS.WritableStream);
  }

  /** Writes a symbolic link, or a hard link to a path that was written earlier. */
  link(path: string, kind: 'link' | 'hardlink', target: string, attributes: TarAttributes): void {
    const type = kind === 'link' ? 'symlink' : 'link';
    this.#pack.entry({ name: path, type, linkname: target, ...header(attributes) });
  }

  /** Finishes the archive. It is safe to call this twice. */
  end(): void {
    if (!this.#ended) this.#pack.finalize();
    this.#ended = true;
  }

  /** Aborts the archive and passes the error to its reader. */
  fail(error: Error): void {
    this.#pack.destroy(error);
  }
}

/** tar-stream writes IDs with six octal digits and silently caps larger ones, so those go into pax records. */
const MAX_HEADER_ID = 0o777777;
/** tar-stream treats the time as a signed 32-bit number. */
const MAX_MTIME = 2 ** 31 - 1;
/** tar-stream replaces a mode of 0 with its default. This bit prevents that and is masked out when it is written. */
const NONZERO_MODE_BIT = 0o100000;

function header({ mode, mtime, uid = 0, gid = 0 }: TarAttributes) {
  const pax = Math.max(uid, gid) > MAX_HEADER_ID ? { pax: { uid: String(uid), gid: String(gid) } } : {};
  return { mode: mode | NONZERO_MODE_BIT, uid, gid, mtime: new Date(Math.min(mtime, MAX_MTIME) * 1000), ...pax };
}

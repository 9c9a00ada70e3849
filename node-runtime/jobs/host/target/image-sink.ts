// Writes an untrusted stream of checkpoint images to the target's image directory.
import { closeSync, constants, existsSync, mkdirSync, openSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { PlumpError } from '../../../common/base/errors.ts';
import { isImageName } from '../core/image-names.ts';
import { decodeFiles } from '../../../system/criu/wire/image-stream.ts';
import { PARENT_DIRECTORY, parentPagemap, parsePiece, RESET_ENTRY } from '../../../system/criu/wire/memory-copy.ts';

/** Where the images are stored, and how large they may be. */
export interface ImageCapacity {
  /** The directory for CRIU's images. */
  readonly images: string;
  /** The path for the shim executable, which is sent with the images. */
  readonly init: string;
  /** The reserved size. */
  readonly bytes: number;
  /** Tries to make room for a further image of this size, and returns the size that is reserved now. */
  readonly grow?: (size: number) => number;
}

/** Empty files also use memory, so the number of files is limited: a base count plus a share of the reserved size. */
const BASE_FILE_LIMIT = 1000;
const BYTES_PER_EXTRA_FILE = 256;

/**
 * Stores the files of a stream. It accepts only known image names, each once, pieces of pre-copied memory, and no more
 * bytes than were reserved.
 * @throws PlumpError PLUMP_REFUSED, PLUMP_PROTOCOL
 */
export async function storeImages(capacity: ImageCapacity, stream: AsyncIterable<Uint8Array>): Promise<void> {
  let reservedBytes = capacity.bytes;
  const exceeded = () => new PlumpError('PLUMP_REFUSED', `the images exceed the reservation of ${reservedBytes} bytes`);
  let receivedBytes = 0;
  let files = 0;
  using writer = new ImageWriter(capacity);
  try {
    await decodeFiles(stream, {
      async begin(name, size) {
        reservedBytes = capacity.grow?.(size) ?? reservedBytes;
        receivedBytes += size;
        if (receivedBytes > reservedBytes || ++files > BASE_FILE_LIMIT + reservedBytes / BYTES_PER_EXTRA_FILE)
          throw exceeded();
        writer.begin(name, size);
      },
      write: async (bytes) => writer.write(bytes),
    });
  } catch (error) {
    // The size of the tmpfs limits the sum of all streams.
    throw (error as NodeJS.ErrnoException).code === 'ENOSPC' ? exceeded() : error;
  }
}

/** The writes are synchronous because the files are on a tmpfs. */
class ImageWriter implements Disposable {
  readonly #capacity: ImageCapacity;
  #file: number | undefined;
  /** The name of the open image, or the PID whose pre-copied memory is open. */
  #current: string | number | undefined;
  #position = 0;

  constructor(capacity: ImageCapacity) {
    this.#capacity = capacity;
  }

  begin(name: string, size: number): void {
    // A repeated name continues the current file.
    if (name === this.#current) return;
    const piece = parsePiece(name, size);
    this.#position = piece?.address ?? 0;
    if (piece !== undefined && piece.pid === this.#current) return;
    this[Symbol.dispose]();
    const parent = `${this.#capacity.images}/${PARENT_DIRECTORY}`;
    if (name === RESET_ENTRY) return rmSync(parent, { recursive: true, force: true });
    this.#file = piece === undefined ? this.#create(name) : openMemory(parent, piece.pid);
    this.#current = piece?.pid ?? name;
  }

  write(bytes: Buffer): void {
    for (let done = 0; this.#file !== undefined && done < bytes.length; )
      done += writeSync(this.#file, bytes, done, bytes.length - done, this.#position + done);
    this.#position += bytes.length;
  }

  [Symbol.dispose](): void {
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
    this.#current = undefined;
  }

  #create(name: string): number {
    const { images, init } = this.#capacity;
    if (name !== 'init' && !isImageName(name))
      throw new PlumpError('PLUMP_PROTOCOL', `'${name}' is not a valid image name`);
    // A source whose agent was restarted sends the shim again.
    if (name === 'init') rmSync(init, { force: true });
    try {
      // Exclusive creation ensures that a checked image is never replaced and that no symlink is followed.
      return name === 'init' ? openSync(init, 'wx', 0o755) : openSync(`${images}/${name}`, 'wx', 0o600);
    } catch (cause) {
      throw new PlumpError('PLUMP_PROTOCOL', `image '${name}' was already received`, { cause });
    }
  }
}

/** Opens a task's pre-copied memory. The target writes the pagemap, so the source supplies only page contents. */
function openMemory(parent: string, pid: number): number {
  const pagemap = `${parent}/pagemap-${pid}.img`;
  if (!existsSync(pagemap)) {
    mkdirSync(parent, { recursive: true, mode: 0o700 });
    writeFileSync(pagemap, parentPagemap(pid), { mode: 0o600 });
  }
  return openSync(`${parent}/pages-${pid}.img`, constants.O_WRONLY | constants.O_CREAT | constants.O_NOFOLLOW, 0o600);
}

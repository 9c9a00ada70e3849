// Writes an untrusted stream of checkpoint images to the target's image directory.
import { closeSync, openSync, writeSync } from 'node:fs';
import { PlumpError } from '../base/errors.ts';
import { isImageName } from './core/image-names.ts';
import { decodeFiles } from '../criu/wire/image-stream.ts';

/** Where the images are stored, and how large they may be. */
export interface ImageCapacity {
  /** The directory for CRIU's images. */
  readonly images: string;
  /** The path for the shim executable, which is sent with the images. */
  readonly init: string;
  /** The reserved size. */
  readonly bytes: number;
}

/** Empty files also use memory, so the number of files is limited: a base count plus a share of the reserved size. */
const BASE_FILE_LIMIT = 1000;
const BYTES_PER_EXTRA_FILE = 256;

/**
 * Stores the files of a stream. It accepts only known image names, each once, and no more bytes than were reserved.
 * @throws PlumpError PLUMP_REFUSED, PLUMP_PROTOCOL
 */
export async function storeImages(capacity: ImageCapacity, stream: AsyncIterable<Uint8Array>): Promise<void> {
  let remainingBytes = capacity.bytes;
  let files = 0;
  let file: number | undefined;
  let currentName: string | undefined;
  const close = () => {
    if (file !== undefined) closeSync(file);
    file = undefined;
  };
  // The writes are synchronous because the files are on a tmpfs.
  try {
    await decodeFiles(stream, {
      async begin(name, size) {
        remainingBytes -= size;
        if (remainingBytes < 0 || ++files > BASE_FILE_LIMIT + capacity.bytes / BYTES_PER_EXTRA_FILE)
          throw new PlumpError('PLUMP_REFUSED', `the images exceed the reservation of ${capacity.bytes} bytes`);
        // A repeated name continues the current file.
        if (name === currentName) return;
        if (name !== 'init' && !isImageName(name))
          throw new PlumpError('PLUMP_PROTOCOL', `'${name}' is not a valid image name`);
        close();
        currentName = name;
        // Exclusive creation ensures that a checked image is never replaced and that no symlink is followed.
        const [path, mode] = name === 'init' ? [capacity.init, 0o755] : [`${capacity.images}/${name}`, 0o600];
        file = create(name, path, mode);
      },
      async write(bytes) {
        for (let done = 0; file !== undefined && done < bytes.length; ) done += writeSync(file, bytes, done);
      },
    });
  } finally {
    close();
  }
}

function create(name: string, path: string, mode: number): number {
  try {
    return openSync(path, 'wx', mode);
  } catch (cause) {
    throw new PlumpError('PLUMP_PROTOCOL', `image '${name}' was already received`, { cause });
  }
}

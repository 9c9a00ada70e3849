// Writes and reads the files that hold a checkpoint's images.
import { crc32 } from 'node:zlib';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import { writeError } from '../../common/base/write-error.ts';
import { entryHeader } from '../../system/criu/wire/image-stream.ts';
import type { Disk } from './disk.ts';
import type { Segment } from './manifest.ts';

/** Pages often arrive one by one, and each write costs several turns of the thread pool. */
const BUFFER_BYTES = 2 ** 20;

export class SegmentWriter {
  readonly name: string;
  readonly #disk: Disk;
  readonly #charge: (bytes: number) => Promise<void>;
  #buffer: Buffer | undefined;
  #filled = 0;
  #bytes = 0;
  #crc32 = 0;

  /** @param charge is called before each write, and rejects if there is no space for it */
  constructor(disk: Disk, name: string, charge: (bytes: number) => Promise<void>) {
    this.name = name;
    this.#disk = disk;
    this.#charge = charge;
  }

  /** Copies the bytes, so the caller may reuse them. */
  async write(bytes: Buffer): Promise<void> {
    this.#buffer ??= Buffer.allocUnsafe(BUFFER_BYTES);
    for (let done = 0; done < bytes.length; ) {
      const length = bytes.copy(this.#buffer, this.#filled, done);
      done += length;
      this.#filled += length;
      if (this.#filled === BUFFER_BYTES) await this.#flush();
    }
  }

  /** Returns the segment, or nothing if it is empty and therefore has no file. */
  async finish(): Promise<Segment[]> {
    await this.#flush();
    return this.#bytes === 0 ? [] : [{ name: this.name, bytes: this.#bytes, crc32: this.#crc32 }];
  }

  async #flush(): Promise<void> {
    const bytes = this.#buffer?.subarray(0, this.#filled);
    if (bytes === undefined || bytes.length === 0) return;
    await this.#charge(bytes.length);
    await this.#disk.append(this.name, bytes).catch((cause: unknown) => {
      throw writeError('a checkpoint', this.#disk.directory, cause);
    });
    this.#crc32 = crc32(bytes, this.#crc32);
    this.#bytes += bytes.length;
    this.#filled = 0;
  }
}

/**
 * Yields the segment as an image stream. The end marker follows only if the checksum is right, so a receiver never
 * takes a damaged stream for a whole one.
 * @throws PlumpError PLUMP_INPUT
 */
export async function* streamOf(disk: Disk, segment: Segment): AsyncGenerator<Uint8Array> {
  const damaged = (why: string) => new PlumpError('PLUMP_INPUT', `the checkpoint is damaged: ${segment.name} ${why}`);
  let [sum, bytes] = [0, 0];
  try {
    for await (const chunk of disk.read(segment.name)) {
      sum = crc32(chunk, sum);
      bytes += chunk.length;
      yield chunk;
    }
  } catch (error) {
    throw damaged(`cannot be read: ${messageOf(error)}`);
  }
  if (sum !== segment.crc32 || bytes !== segment.bytes) throw damaged('has the wrong checksum');
  yield entryHeader('', 0);
}

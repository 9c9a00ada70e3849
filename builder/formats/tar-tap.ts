// Observes the raw bytes of a tar stream for what tar-stream does not report: type flags and the end-of-archive marker.
import { SIGNATURE_BYTES } from './file-type.ts';

const BLOCK = 512;
const TYPE_FLAG_OFFSET = 156;
/** Extended headers and padding are far smaller. Without a limit, an endless run of zeros would fill the memory. */
const MAX_BYTES_BETWEEN_ENTRIES = 32 * 1024 * 1024;

/** Keeps the part of a tar stream that follows the content of the current entry. */
export class TarTap {
  /** The first bytes of the stream. */
  head: Buffer = Buffer.alloc(0);
  #chunks: { readonly start: number; readonly data: Buffer }[] = [];
  #length = 0;
  #entryEnd = 0;

  /** Records the next chunk. @throws Error if too much data follows the last entry. */
  push(data: Buffer): void {
    if (this.#length - this.#entryEnd > MAX_BYTES_BETWEEN_ENTRIES)
      throw new Error(`more than 32 MiB at offset ${this.#entryEnd} belong to no entry`);
    if (this.#length < SIGNATURE_BYTES) this.head = Buffer.concat([this.head, data.subarray(0, SIGNATURE_BYTES)]);
    if (this.#length + data.length > this.#entryEnd) this.#chunks.push({ start: this.#length, data });
    this.#length += data.length;
  }

  /** Advances to the entry whose content has this offset and size, and returns the type flag of its header. */
  enter(offset: number, size: number): string {
    const position = offset - BLOCK + TYPE_FLAG_OFFSET;
    const chunk = this.#chunks.findLast(({ start }) => start <= position);
    this.#entryEnd = offset + Math.ceil(size / BLOCK) * BLOCK;
    this.#chunks = this.#chunks.filter(({ start, data }) => start + data.length > this.#entryEnd);
    return String.fromCharCode(chunk?.data[position - chunk.start] ?? 0);
  }

  /** Whether the stream ends with a block of zeros after the last entry. An archive that was cut off does not. */
  get hasEndMarker(): boolean {
    if (this.#length - this.#entryEnd < BLOCK) return false;
    const tail = Buffer.concat(this.#chunks.map(({ data }) => data));
    return tail.subarray(-BLOCK).every((byte) => byte === 0);
  }
}

// Compresses the image stream of a migration in independent zstd blocks.
import { setImmediate as letOthersRun } from 'node:timers/promises';
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { PlumpError } from '../base/errors.ts';
import { freeNow } from '../base/free-now.ts';

/** The uncompressed size of a block. The last block may be shorter. */
const BLOCK_BYTES = 256 * 1024;
/** A block header: the payload length (u32le), then 1 for a zstd frame (RFC 8878) or 0 for raw bytes (u8). */
const HEADER_BYTES = 5;
/** An empty block ends a stream. */
export const END_BLOCK = Buffer.alloc(HEADER_BYTES);
/** zstd's output for one block fits into a single chunk of this size. */
const OUTPUT_CHUNK_BYTES = BLOCK_BYTES + 4096;
/** Level 1 compresses typical process memory to a quarter, at more than twice the speed of gigabit Ethernet. */
const COMPRESS_OPTIONS = { chunkSize: OUTPUT_CHUNK_BYTES, params: { [constants.ZSTD_c_compressionLevel]: 1 } };
/** These limits keep a hostile sender from making us allocate more than one block needs. */
const DECOMPRESS_OPTIONS = {
  chunkSize: OUTPUT_CHUNK_BYTES,
  maxOutputLength: BLOCK_BYTES,
  params: { [constants.ZSTD_d_windowLogMax]: 20 },
};
/** A block is sent compressed only if it shrinks to at most this fraction of its size. */
const MAX_RATIO = 0.9;
/** After an incompressible block, this many are sent raw without trying, because random data comes in long runs. */
const SKIP_BLOCKS = 7;

/**
 * Compresses a stream block by block, with bounded memory and without a thread. Data that compresses well never waits
 * for the network, so both ends yield to the event loop after each block. That lets them receive a refusal and answer
 * probes.
 * @param stream may reuse a chunk's buffer once the next chunk is requested
 * @param write must be finished with its bytes when its promise resolves
 */
export async function writeCompressed(
  stream: AsyncIterable<Uint8Array>,
  write: (bytes: Uint8Array) => Promise<void>,
): Promise<void> {
  const out = Buffer.allocUnsafe(HEADER_BYTES + BLOCK_BYTES);
  let toSkip = 0;
  for await (const block of blocksIn(out.subarray(HEADER_BYTES), stream)) {
    const length = toSkip-- > 0 ? block.length : compressInPlace(block);
    if (length === block.length && toSkip < 0) toSkip = SKIP_BLOCKS;
    out.writeUInt32LE(length, 0);
    out.writeUInt8(Number(length < block.length), 4);
    await write(out.subarray(0, HEADER_BYTES + length));
    await letOthersRun();
  }
}

/** Copies the stream into `block`, and yields the buffer each time it is full and at the end. */
async function* blocksIn(block: Buffer, stream: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  let filled = 0;
  for await (const chunk of stream)
    for (let taken = 0; taken < chunk.length; ) {
      const piece = chunk.subarray(taken, taken + block.length - filled);
      block.set(piece, filled);
      taken += piece.length;
      filled = (filled + piece.length) % block.length;
      if (filled === 0) yield block;
    }
  if (filled > 0) yield block.subarray(0, filled);
}

/** @returns the new length; if compression is not worthwhile, the block and its length are unchanged */
function compressInPlace(block: Buffer): number {
  const frame = zstdCompressSync(block, COMPRESS_OPTIONS);
  const length = frame.length <= MAX_RATIO * block.length ? frame.copy(block) : block.length;
  freeNow(frame);
  return length;
}

/**
 * Reverses {@link writeCompressed}, up to {@link END_BLOCK}. A chunk is valid only until the next one is requested.
 * @param read returns exactly this many bytes in a buffer of their own, which is freed after use
 * @throws PlumpError PLUMP_PROTOCOL if the stream is malformed
 */
export async function* decompressed(read: (length: number) => Promise<Buffer>): AsyncGenerator<Uint8Array> {
  for (;;) {
    const header = await read(HEADER_BYTES);
    const [length, kind] = [header.readUInt32LE(0), header.readUInt8(4)];
    if (length > BLOCK_BYTES || kind > 1) throw malformed(`invalid block header (length ${length}, kind ${kind})`);
    if (length === 0) return;
    const payload = await read(length);
    const block = kind === 0 ? payload : decompressBlock(payload);
    if (block !== payload) freeNow(payload);
    yield block;
    freeNow(block);
    await letOthersRun();
  }
}

function decompressBlock(frame: Buffer): Buffer {
  try {
    return zstdDecompressSync(frame, DECOMPRESS_OPTIONS);
  } catch (cause) {
    throw malformed(`a zstd frame of ${frame.length} bytes is invalid or too large`, cause);
  }
}

function malformed(why: string, cause?: unknown): PlumpError {
  return new PlumpError('PLUMP_PROTOCOL', `cannot decompress the image stream: ${why}`, { cause });
}

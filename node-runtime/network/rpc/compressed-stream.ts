// Compresses the image stream of a migration in independent zstd blocks.
import { setImmediate as letOthersRun } from 'node:timers/promises';
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { PlumpError } from '../../common/base/errors.ts';
import { freeNow } from '../../common/base/free-now.ts';

/**
 * The uncompressed sizes of blocks. Each block costs the same time in JavaScript, so a long stream has large ones. A short
 * stream has small ones, because large allocations start the garbage collector during the job's pause.
 */
const FIRST_BLOCK_BYTES = 128 * 1024;
const BLOCK_BYTES = 2 ** 20;
const SHORT_STREAM_BYTES = 4 * 2 ** 20;
/** A block header: the lengths of the payload and of the block (u32le). A shorter payload is a zstd frame (RFC 8878). */
const HEADER_BYTES = 8;
/** An empty block ends a stream. */
export const END_BLOCK = Buffer.alloc(HEADER_BYTES);
/** zstd's output for a block fits into a single chunk that is this much larger. */
const OUTPUT_MARGIN_BYTES = 8192;
/** Level 1 compresses typical process memory to a quarter, at more than twice the speed of gigabit Ethernet. */
const COMPRESS_PARAMS = { [constants.ZSTD_c_compressionLevel]: 1 };
const DECOMPRESS_PARAMS = { [constants.ZSTD_d_windowLogMax]: 20 };
/** A block is sent compressed only if it shrinks to at most this fraction of its size. */
const MAX_RATIO = 0.9;
/** Random data comes in long runs. After an incompressible block, only this much of the next one is tried first. */
const SAMPLE_BYTES = 8192;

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
  let wasCompressible = true;
  for await (const out of blocksIn(stream)) {
    const block = out.subarray(HEADER_BYTES);
    const isPromising = wasCompressible || compress(block.subarray(-SAMPLE_BYTES)) !== undefined;
    const length: number = (isPromising ? compress(block, block) : undefined) ?? block.length;
    wasCompressible = length < block.length;
    out.writeUInt32LE(length, 0);
    out.writeUInt32LE(block.length, 4);
    await write(out.subarray(0, HEADER_BYTES + length));
    await letOthersRun();
  }
}

/** Cuts the stream into blocks, each behind the space for its header, in a buffer that is reused. */
async function* blocksIn(stream: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  let out = Buffer.allocUnsafe(HEADER_BYTES + FIRST_BLOCK_BYTES);
  let [end, blocks] = [HEADER_BYTES, 0];
  for await (const chunk of stream)
    for (let taken = 0; taken < chunk.length; ) {
      const piece = chunk.subarray(taken, taken + out.length - end);
      out.set(piece, end);
      taken += piece.length;
      end += piece.length;
      if (end < out.length) continue;
      yield out;
      end = HEADER_BYTES;
      if (++blocks * FIRST_BLOCK_BYTES === SHORT_STREAM_BYTES) out = Buffer.allocUnsafe(HEADER_BYTES + BLOCK_BYTES);
    }
  if (end > HEADER_BYTES) yield out.subarray(0, end);
}

/** Returns the length of the zstd frame and copies it to `target`, unless compression is not worthwhile. */
function compress(bytes: Buffer, target?: Buffer): number | undefined {
  const frame = zstdCompressSync(bytes, { chunkSize: bytes.length + OUTPUT_MARGIN_BYTES, params: COMPRESS_PARAMS });
  const length = frame.length <= MAX_RATIO * bytes.length ? frame.length : undefined;
  if (length !== undefined) target?.set(frame);
  freeNow(frame);
  return length;
}

/**
 * Reverses {@link writeCompressed}, up to {@link END_BLOCK}. A chunk is valid only until the next one is requested.
 * @param read returns exactly this many bytes, which need to be valid only until the next read
 * @throws PlumpError PLUMP_PROTOCOL if the stream is malformed
 */
export async function* decompressed(read: (length: number) => Promise<Buffer>): AsyncGenerator<Uint8Array> {
  for (;;) {
    const header = await read(HEADER_BYTES);
    const [length, size] = [header.readUInt32LE(0), header.readUInt32LE(4)];
    if (size > BLOCK_BYTES || length > size) throw malformed(`invalid block header (${length} bytes for ${size})`);
    if (size === 0) return;
    const payload = await read(length);
    const block = length === size ? payload : decompressBlock(payload, size);
    yield block;
    if (block !== payload) freeNow(block);
    await letOthersRun();
  }
}

/** The limits keep a hostile sender from making us allocate more than one block needs. */
function decompressBlock(frame: Buffer, size: number): Buffer {
  const options = { chunkSize: size + OUTPUT_MARGIN_BYTES, maxOutputLength: size, params: DECOMPRESS_PARAMS };
  let block: Buffer;
  try {
    block = zstdDecompressSync(frame, options);
  } catch (cause) {
    throw malformed(`a zstd frame of ${frame.length} bytes is invalid or too large`, cause);
  }
  if (block.length !== size) throw malformed(`a zstd frame holds ${block.length} bytes instead of ${size}`);
  return block;
}

function malformed(why: string, cause?: unknown): PlumpError {
  return new PlumpError('PLUMP_PROTOCOL', `cannot decompress the image stream: ${why}`, { cause });
}

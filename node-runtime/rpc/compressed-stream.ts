import { setImmediate as letOthersRun } from 'node:timers/promises';
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { PlumpError } from '../base/errors.ts';
import { freeNow } from '../base/free-now.ts';
import { ChunkReader } from '../base/chunk-reader.ts';

/** Of a block before it is packed; the last one may have less. */
const BLOCK_BYTES = 256 * 1024;
/** u32le: bytes that follow; u8: whether they are a frame of zstd (RFC 8878), or the block itself. */
const HEAD_BYTES = 5;
/** zstd's answer to a block fits into one piece of this size. */
const ANSWER_BYTES = BLOCK_BYTES + 4096;
/** Packs a program's memory to a quarter, at more than twice the speed of a gigabit network. */
const PACKING = { chunkSize: ANSWER_BYTES, params: { [constants.ZSTD_c_compressionLevel]: 1 } };
/** Whoever packed it gets no more of our memory than a block needs. */
const UNPACKING = {
  chunkSize: ANSWER_BYTES,
  maxOutputLength: BLOCK_BYTES,
  params: { [constants.ZSTD_d_windowLogMax]: 20 },
};
/** A block goes packed where no more than this part of it is left. */
const WORTH = 0.9;
/** After one that gained nothing so many go as they are, untried: noise comes in long runs. */
const UNTRIED = 7;

/**
 * Writes the same bytes as fewer, block by block: memory stays bounded, and no thread is needed. What packs well never waits for the
 * network, so others have their turn after each block, here as at the other end: a refusal is heard, and probes are answered.
 * @param stream nothing of a chunk is kept once the next one is asked for
 * @param write is done with its bytes when it has ended
 */
export async function writeCompressed(
  stream: AsyncIterable<Uint8Array>,
  write: (bytes: Uint8Array) => Promise<void>,
): Promise<void> {
  const out = Buffer.allocUnsafe(HEAD_BYTES + BLOCK_BYTES);
  let untried = 0;
  for await (const block of blocksIn(out.subarray(HEAD_BYTES), stream)) {
    const length = untried-- > 0 ? block.length : packInPlace(block);
    if (length === block.length && untried < 0) untried = UNTRIED;
    out.writeUInt32LE(length, 0);
    out.writeUInt8(Number(length < block.length), 4);
    await write(out.subarray(0, HEAD_BYTES + length));
    await letOthersRun();
  }
}

/** Fills `block` again and again. */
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

/** @returns its length afterwards: the same where packing is not worth it, and it is as it was */
function packInPlace(block: Buffer): number {
  const frame = zstdCompressSync(block, PACKING);
  const length = frame.length <= WORTH * block.length ? frame.copy(block) : block.length;
  freeNow(frame);
  return length;
}

/**
 * What {@link writeCompressed} was given; a chunk is good until the next one is asked for.
 * @throws PlumpError PLUMP_PROTOCOL for a stream that is none of its, or ends within a block
 */
export async function* decompressed(stream: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const reader = new ChunkReader(stream, () => refuse('it ends too early'));
  while (!(await reader.ended())) {
    const head = await reader.exactly(HEAD_BYTES);
    const [length, kind] = [head.readUInt32LE(0), head.readUInt8(4)];
    if (length > BLOCK_BYTES || kind > 1) throw refuse('a block is none');
    if (kind === 0) yield* reader.pieces(length);
    else {
      const block = unpack(await reader.exactly(length));
      yield block;
      freeNow(block);
    }
    await letOthersRun();
  }
}

function unpack(frame: Buffer): Buffer {
  try {
    return zstdDecompressSync(frame, UNPACKING);
  } catch (cause) {
    throw refuse('a block cannot be unpacked', cause);
  }
}

function refuse(why: string, cause?: unknown): PlumpError {
  return new PlumpError('PLUMP_PROTOCOL', `the images that came are refused: ${why}`, { cause });
}

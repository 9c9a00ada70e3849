import { setImmediate as letOthersRun } from 'node:timers/promises';
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { PlumpError } from '../base/errors.ts';
import { ChunkReader } from './chunk-reader.ts';

/** Of a block before it is packed; the last one may have less. */
const BLOCK_BYTES = 256 * 1024;
/** u32le: bytes that follow; u8: whether they are a frame of zstd (RFC 8878), or the block itself. */
const HEAD_BYTES = 5;
/** Packs a program's memory to a quarter, at more than twice the speed of a gigabit network. */
const PACKING = { chunkSize: BLOCK_BYTES, params: { [constants.ZSTD_c_compressionLevel]: 1 } };
/** Whoever packed it gets no more of our memory than a block needs. */
const UNPACKING = {
  chunkSize: BLOCK_BYTES + 1,
  maxOutputLength: BLOCK_BYTES,
  params: { [constants.ZSTD_d_windowLogMax]: 20 },
};
/** A block goes packed where no more than this part of it is left. */
const WORTH = 0.9;
/** After one that gained nothing so many go as they are, untried: noise comes in long runs. */
const UNTRIED = 7;

/**
 * The same bytes as fewer, block by block: memory stays bounded, and no thread is needed. What packs well never waits for the
 * network, so others have their turn after each block, here as at the other end: a refusal is heard, and probes are answered.
 */
export async function* packed(stream: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let untried = 0;
  for await (const block of blocksOf(stream)) {
    const frame = untried-- > 0 ? undefined : zstdCompressSync(block, PACKING);
    const gains = frame !== undefined && frame.length <= WORTH * block.length;
    if (frame !== undefined && !gains) untried = UNTRIED;
    const bytes = gains ? frame : block;
    const head = Buffer.alloc(HEAD_BYTES);
    head.writeUInt32LE(bytes.length, 0);
    head.writeUInt8(Number(gains), 4);
    yield Buffer.concat([head, bytes]);
    await letOthersRun();
  }
}

/** A block is good until the next one is asked for. */
async function* blocksOf(stream: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  const block = Buffer.allocUnsafe(BLOCK_BYTES);
  let filled = 0;
  for await (const chunk of stream)
    for (let taken = 0; taken < chunk.length; ) {
      const piece = chunk.subarray(taken, taken + BLOCK_BYTES - filled);
      block.set(piece, filled);
      taken += piece.length;
      filled = (filled + piece.length) % BLOCK_BYTES;
      if (filled === 0) yield block;
    }
  if (filled > 0) yield block.subarray(0, filled);
}

/** What {@link packed} was given. @throws PlumpError PLUMP_PROTOCOL for a stream that is none of its, or ends within a block */
export async function* unpacked(stream: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const reader = new ChunkReader(stream, () => refuse('it ends too early'));
  while (!(await reader.ended())) {
    const head = await reader.exactly(HEAD_BYTES);
    const [length, kind] = [head.readUInt32LE(0), head.readUInt8(4)];
    if (length > BLOCK_BYTES || kind > 1) throw refuse('a block is none');
    if (kind === 1) yield unpack(await reader.exactly(length));
    else yield* reader.pieces(length);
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

// Tests the block compression of image streams.
import { randomBytes } from 'node:crypto';
import { zstdCompressSync } from 'node:zlib';
import test from 'ava';
import { decompressed, END_BLOCK, writeCompressed } from '#runtime/network/rpc/compressed-stream.ts';
import { inPieces } from '../../../helpers/common/in-pieces.ts';

const MEMORY = Buffer.alloc(3_000_000, 'a program has much that is alike; ');

async function compress(bytes: Buffer, size = 65_536): Promise<Buffer> {
  const copies: Buffer[] = [];
  await writeCompressed(inPieces(bytes, size), async (piece) => void copies.push(Buffer.from(piece)));
  return Buffer.concat([...copies, END_BLOCK]);
}

async function decompress(bytes: Buffer): Promise<Buffer> {
  let at = 0;
  const read = async (length: number) => Buffer.from(bytes.subarray(at, (at += length)));
  return Buffer.concat(await Array.fromAsync(decompressed(read), (piece) => Buffer.from(piece)));
}

function block(payload: Buffer, size: number): Buffer {
  const head = Buffer.alloc(8);
  head.writeUInt32LE(payload.length);
  head.writeUInt32LE(size, 4);
  return Buffer.concat([head, payload]);
}

test('a stream survives compression and decompression with any chunk sizes', async (t) => {
  const mixed = Buffer.concat([MEMORY, randomBytes(700_001), MEMORY]);
  for (const bytes of [mixed, MEMORY.subarray(0, 2 ** 19), Buffer.from('x'), Buffer.alloc(0)])
    for (const size of [1009, 65_536, 10_000_000]) {
      const sent = await compress(bytes, size);
      t.true((await decompress(sent)).equals(bytes), `${bytes.length} by ${size}`);
    }
});

test('compressible data shrinks even after random data, and random data barely grows', async (t) => {
  const sent = async (...parts: Buffer[]) => (await compress(Buffer.concat(parts))).length;
  const noise = randomBytes(3_000_000);
  t.true((await sent(MEMORY)) < MEMORY.length / 10);
  t.true((await sent(noise)) < 1.001 * noise.length);
  t.true((await sent(noise, MEMORY, MEMORY)) < noise.length + MEMORY.length);
});

test('invalid blocks and decompression bombs are rejected', async (t) => {
  const bad = {
    'no frame': block(Buffer.from('no frame of zstd'), 100),
    'a payload that is longer than its block': block(Buffer.from('xx'), 1),
    'too long': block(Buffer.alloc(2 ** 20 + 1), 2 ** 20 + 1),
    'a bomb': block(zstdCompressSync(Buffer.alloc(300_000)), 1000),
    'a frame that is too short': block(zstdCompressSync(Buffer.alloc(999)), 1000),
    // RFC 8878, 3.1.1.
    'a window of 1 GB': block(Buffer.from('28b52ffd00a0010000', 'hex'), 1000),
  };
  for (const [name, bytes] of Object.entries(bad))
    await t.throwsAsync(decompress(bytes), { code: 'PLUMP_PROTOCOL' }, name);
});

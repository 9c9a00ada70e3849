// Feeds damaged CRIU images, image streams, calls and `admit` messages to their decoders.
import { Readable } from 'node:stream';
import { zstdCompressSync } from 'node:zlib';
import test from 'ava';
import { decodeReply, decodeRequest, encodeReply, encodeRequest } from '#runtime/network/admit/messages.ts';
import { seal, unseal } from '#runtime/network/admit/sealed-secret.ts';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { threadStateIn } from '#runtime/system/criu/wire/thread-state.ts';
import { mountsIn, namespacesIn, rightsIn, rootNamespacesIn } from '#runtime/system/criu/wire/decoded.ts';
import { bytesField, imageOf, varintField } from '#runtime/system/criu/wire/encode.ts';
import { forgetSizes } from '#runtime/system/criu/wire/file-sizes.ts';
import { ghostNames, withNames } from '#runtime/system/criu/wire/ghost-names.ts';
import { decodeFiles, entryHeader } from '#runtime/system/criu/wire/image-stream.ts';
import { rearmTimers } from '#runtime/system/criu/wire/timer-descriptors.ts';
import { withWipeOnFork } from '#runtime/system/criu/wire/wipe-on-fork.ts';
import { withoutMounts } from '#runtime/system/criu/wire/without-mounts.ts';
import { decompressed, END_BLOCK } from '#runtime/network/rpc/compressed-stream.ts';
import { decodeHello } from '#runtime/network/rpc/image-protocol.ts';
import { decodeRefusal, formatLine, parseLine, valueOf } from '#runtime/network/rpc/rpc-line.ts';
import { startFuzz } from '../helpers/common/fuzz.ts';

const INPUTS = 3000;

/** A protobuf message from field numbers and their values. */
const message = (fields: Record<number, number | string | Buffer>) =>
  Buffer.concat(
    Object.entries(fields).map(([number, value]) =>
      typeof value === 'number' ? varintField(+number, BigInt(value)) : bytesField(+number, Buffer.from(value)),
    ),
  );
const image = (...entries: Parameters<typeof message>[0][]) => imageOf(1, entries.map(message));

const FILES = image({ 2: 4, 3: message({ 6: '/a', 8: 12 }) }, { 2: 5, 12: message({ 7: 0, 8: 0, 9: 1 }) });
const REMAPS = image({ 1: 4, 2: 5, 3: 1 }, { 1: 5, 2: 4, 3: 0 });
const MOUNTS = image({ 1: 2, 7: '/mnt', 18: 'key' }, { 1: 3, 7: '/' });
const NAMESPACES = { 5: 1, 6: 2, 7: 3, 8: 4, 9: 5 };
const ID = '0'.repeat(32);
const KEY = Buffer.alloc(32, 1);

function compressedBlock(): Buffer {
  const frame = zstdCompressSync(Buffer.alloc(5000, 'text'));
  const header = (length: number, size: number) => Buffer.from(Uint32Array.of(length, size).buffer);
  return Buffer.concat([header(frame.length, 5000), frame, header(2, 2), Buffer.of(7, 7), END_BLOCK]);
}

async function decompress(bytes: Buffer): Promise<number> {
  let [at, total] = [0, 0];
  const read = async (length: number) => {
    if (at + length > bytes.length) throw new PlumpError('PLUMP_PROTOCOL', 'truncated');
    return Buffer.from(new Uint8Array(bytes.subarray(at, (at += length))).buffer);
  };
  for await (const block of decompressed(read)) total += block.length;
  return total;
}

function call(bytes: Buffer, decode: (value: unknown) => unknown): unknown {
  const line = parseLine(bytes.toString());
  return line && decode(valueOf(line, 'the call'));
}

/** For each decoder, a valid input. A decoder rejects input by returning undefined or by throwing a PlumpError. */
const DECODERS: Record<string, readonly [Buffer, (bytes: Buffer) => unknown]> = {
  rights: [image({ 5: message({ 10: message({ 1: 1000, 2: 1000, 9: 0, 14: Buffer.of(4, 0x85, 1) }) }) }), rightsIn],
  mounts: [MOUNTS, (bytes) => [mountsIn(bytes), withoutMounts(bytes, new Set(['/mnt']))]],
  namespaces: [image(NAMESPACES), namespacesIn],
  inventory: [image({ 3: message(NAMESPACES) }).subarray(4), rootNamespacesIn],
  'thread state': [
    image({ 2: message({ 3: message({ 13: message({ 2: 7, 5: 9 }) }) }), 5: message({ 7: message({ 2: 8192 }) }) }),
    (bytes) => [threadStateIn(bytes)],
  ],
  files: [FILES, (bytes) => [withNames(bytes, ghostNames(REMAPS, bytes)), forgetSizes(bytes), rearmTimers(bytes)]],
  remaps: [REMAPS, (bytes) => [ghostNames(bytes, FILES)]],
  mappings: [image({ 14: message({ 1: 4096, 6: 8, 9: 0 }) }), (bytes) => withWipeOnFork(bytes, new Set([4096n]))],
  'image stream': [
    Buffer.concat([entryHeader('core-7.img', 4), Buffer.from('data'), entryHeader('', 0)]),
    async (bytes) => [await decodeFiles(Readable.from([bytes]), { begin: async () => {}, write: async () => {} })],
  ],
  'compressed stream': [compressedBlock(), decompress],
  call: [
    Buffer.from(formatLine(7, 'hello', { ref: { home: 'fd00::1', id: '0123abcd', generation: 2 }, token: ID })),
    (bytes) => call(bytes, (value) => decodeHello(value, 'hello')),
  ],
  refusal: [
    Buffer.from(formatLine(7, 'refused', { code: 'PLUMP_BUSY', message: 'no room' })),
    (bytes) => call(bytes, decodeRefusal),
  ],
  'admit request': [encodeRequest({ type: 'start', id: ID, x: '4'.repeat(130) }), decodeRequest],
  'admit reply': [
    encodeReply({ type: 'waiting', id: ID, name: 'pc', macs: ['52:54:00:00:00:01'], tag: 'ABC' }),
    decodeReply,
  ],
  'sealed secret': [Buffer.from(seal(KEY, ID, KEY)), (bytes) => unseal(KEY, ID, bytes.toString())],
};

for (const [name, [valid, decode]] of Object.entries(DECODERS))
  test(`the decoder '${name}' accepts damaged bytes or rejects them with an error of its own`, async (t) => {
    const fuzz = startFuzz();
    t.not(await decode(Buffer.from(valid)), undefined);
    let rejected = 0;
    for (let i = 0; i < INPUTS; i++) {
      const bytes = fuzz.mutate(valid);
      const hex = bytes.toString('hex');
      try {
        rejected += Number((await decode(bytes)) === undefined);
      } catch (error) {
        if (!(error instanceof PlumpError)) throw new Error(`seed ${fuzz.seed}: ${hex}`, { cause: error });
        rejected++;
      }
    }
    t.log(`PLUMPOS_SEED=${fuzz.seed}: ${rejected} of ${INPUTS} rejected`);
    t.true(rejected > 0);
  });

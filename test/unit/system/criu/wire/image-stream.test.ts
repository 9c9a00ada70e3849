import test from 'ava';
import { decodeFiles, encodeFiles, type StreamedFile } from '#runtime/system/criu/wire/image-stream.ts';
import { inPieces } from '../../../../helpers/common/in-pieces.ts';

function file(name: string, content: Buffer): StreamedFile {
  return {
    name,
    size: content.length,
    content: async function* () {
      yield content;
    },
  };
}

async function collect(stream: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of stream) chunks.push(chunk);
  return Buffer.concat(chunks);
}

async function decoded(stream: AsyncIterable<Uint8Array>): Promise<Record<string, string>> {
  const files: Record<string, string> = {};
  let last = '';
  await decodeFiles(stream, {
    async begin(name) {
      last = name;
      files[name] = '';
    },
    async write(bytes) {
      files[last] += bytes.toString('latin1');
    },
  });
  return files;
}

const FILES = { 'core-1.img': 'x'.repeat(1000), 'empty.img': '', 'pages-1.img': 'y'.repeat(333) };
const ENCODED = collect(encodeFiles(Object.entries(FILES).map(([name, text]) => file(name, Buffer.from(text)))));

test('files are decoded intact for any chunk size', async (t) => {
  for (const size of [1, 7, 100, 100_000]) t.deepEqual(await decoded(inPieces(await ENCODED, size)), FILES);
});

test('a truncated, overlong or malformed stream is refused', async (t) => {
  const bytes = await ENCODED;
  for (const bad of [bytes.subarray(0, 500), bytes.subarray(0, -1), Buffer.concat([bytes, Buffer.from('x')])])
    await t.throwsAsync(decoded(inPieces(bad, 64)), { code: 'PLUMP_PROTOCOL' });
  await t.throwsAsync(decoded(inPieces(Buffer.alloc(64, 0xff), 64)), { code: 'PLUMP_PROTOCOL' });
});

test('encoding fails if a file changes size while it is sent', async (t) => {
  const shrunk = { ...file('a.img', Buffer.from('four')), size: 5 };
  await t.throwsAsync(collect(encodeFiles([shrunk])), { code: 'PLUMP_SYSTEM' });
});

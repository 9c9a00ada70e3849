// node:stream and node:stream/consumers, from the `readable-stream` package, which is a copy of Node.js's own streams.
import Stream from 'readable-stream/lib/stream.js';

export const { Readable, Writable, Duplex, Transform, PassThrough } = Stream;
export const { pipeline, finished } = Stream.promises;

export async function buffer(source: AsyncIterable<Uint8Array | string>): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of source) chunks.push(typeof chunk === 'string' ? Buffer.from(chunk) : chunk);
  return Buffer.concat(chunks);
}

export async function text(source: AsyncIterable<Uint8Array | string>): Promise<string> {
  return (await buffer(source)).toString();
}

export async function json(source: AsyncIterable<Uint8Array | string>): Promise<unknown> {
  return JSON.parse(await text(source));
}

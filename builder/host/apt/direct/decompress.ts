// Decompresses the files of a Debian archive without any program of this machine.
import { gunzipSync } from 'node:zlib';
import xz from 'xz-decompress';

/** Chooses the format by the name's suffix. */
export async function decompress(name: string, bytes: Buffer): Promise<Buffer> {
  if (name.endsWith('.gz')) return gunzipSync(bytes);
  if (!name.endsWith('.xz')) return bytes;
  const plain = new xz.XzReadableStream(new Blob([new Uint8Array(bytes)]).stream());
  return Buffer.from(await new Response(plain).arrayBuffer());
}

// Builds tar archives for tests, including malformed ones.

import { buffer } from 'node:stream/consumers';
import { type Header, pack } from 'tar-stream';

/** A tar header, with the text of a regular file. */
export type Entry = Partial<Header> & { readonly name: string; readonly text?: string };

/** Returns an uncompressed archive of exactly these entries, without validating them. */
export async function makeTar(entries: readonly Entry[]): Promise<Buffer> {
  const tar = pack();
  for (const { text, ...header } of entries) tar.entry({ mtime: new Date(0), ...header } as Header, text ?? '');
  tar.finalize();
  return await buffer(tar as unknown as AsyncIterable<Uint8Array>);
}

// Encodes CRIU's pagemap images (pagemap.proto), which say where the contents of each page are stored.
import { imageOf, varintField } from './encode.ts';
import type { StreamedFile } from './image-stream.ts';

/** The contents are in the parent images. */
export const IN_PARENT = 1;
/** The contents are in the pagemap's own pages file, in the order of the entries. */
export const PRESENT = 4;
const PAGEMAP_MAGIC = 0x5608_4025;

/** Consecutive pages with the same flags. */
export interface PageRun {
  readonly address: bigint;
  readonly pages: number;
  readonly flags: number;
}

/** Encodes a pagemap whose pages file is pages-ID.img. It has the 32-bit page counts that every CRIU version reads. */
export function pagemapImage(pagesId: number, runs: readonly PageRun[]): Buffer {
  const entries = runs.map(({ address, pages, flags }) =>
    Buffer.concat([varintField(1, address), varintField(2, BigInt(pages)), varintField(4, BigInt(flags))]),
  );
  return imageOf(PAGEMAP_MAGIC, [varintField(1, BigInt(pagesId)), ...entries]);
}

export function fileOf(name: string, bytes: Buffer = Buffer.alloc(0)): StreamedFile {
  return {
    name,
    size: bytes.length,
    async *content() {
      yield bytes;
    },
  };
}

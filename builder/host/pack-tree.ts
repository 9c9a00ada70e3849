// Writes a root tree to a tar stream.
import { createReadStream, createWriteStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import type { Transform } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { TarWriter } from '../formats/tar-writer.ts';
import type { RootTree } from '../plan/root-tree.ts';

/** Each chunk passes several streams, which costs more than its compression if it is small. */
const CHUNK_BYTES = 2 ** 20;

/** The entries are sorted, owned by root and have the same time, so the same tree always gives the same bytes. */
export async function packTree(tar: TarWriter, tree: RootTree, mtime: number): Promise<void> {
  for (const [path, entry] of tree.sorted()) {
    if (entry.kind === 'folder') tar.folder(path, { mode: entry.mode, mtime });
    else if (entry.kind === 'link') tar.link(path, 'link', entry.target, { mode: 0o777, mtime });
    else
      await tar.file(
        path,
        { mode: entry.mode, mtime },
        (await stat(entry.source)).size,
        createReadStream(entry.source, { highWaterMark: CHUNK_BYTES }),
      );
  }
}

/** Writes the tree to a compressed tar file. */
export async function writeTarball(tree: RootTree, mtime: number, compressor: Transform, file: string): Promise<void> {
  const tar = new TarWriter();
  const packing = packTree(tar, tree, mtime).then(
    () => tar.end(),
    (error: Error) => tar.fail(error),
  );
  await pipeline(tar.stream, compressor, createWriteStream(file));
  await packing;
}

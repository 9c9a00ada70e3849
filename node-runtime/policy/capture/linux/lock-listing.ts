// Finds the programs that may look for their locks in /proc, where the kernel lists none of a FUSE file system.
import { open } from 'node:fs/promises';
import { obstacle, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import { LOCK_LISTING } from '../../../common/guesses/program-text.ts';
import type { ProcessTree } from '../core/process.ts';

const CHUNK_BYTES = 2 ** 20;
const OVERLAP_BYTES = 64;

/** @param tree a tree that holds locks */
export async function lockListingObstacles(tree: ProcessTree): Promise<Obstacle[]> {
  const programs = new Map(tree.map(({ executable, pid }) => [executable, pid]));
  for (const [executable, pid] of programs)
    if (await namesListing(`/proc/${pid}/exe`)) return [obstacle('listed-lock', { program: executable })];
  return [];
}

async function namesListing(file: string): Promise<boolean> {
  await using handle = await open(file);
  const chunk = Buffer.alloc(CHUNK_BYTES + OVERLAP_BYTES);
  for (let position = 0; ; position += CHUNK_BYTES) {
    const { bytesRead } = await handle.read(chunk, { position });
    if (LOCK_LISTING.test(chunk.toString('latin1', 0, bytesRead))) return true;
    if (bytesRead < chunk.length) return false;
  }
}

// Reads from a guest's images which of home's files a trial restore will try to change.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { changedPaths } from '../../../system/criu/wire/changed-paths.ts';
import { ghostNames } from '../../../system/criu/wire/ghost-names.ts';

/** Returns absolute paths (latin1) inside the job. The list is empty until the images have arrived. */
export function trialPaths(images: string): string[] {
  const read = (name: string) => readFileSync(`${images}/${name}`);
  if (!existsSync(`${images}/files.img`)) return [];
  const files = read('files.img');
  const memories = readdirSync(images).filter((name) => /^mm-\d+\.img$/.test(name));
  const remaps = existsSync(`${images}/remap-fpath.img`) ? read('remap-fpath.img') : Buffer.alloc(0);
  const ghosts = remaps.length === 0 ? [] : ghostNames(remaps, files).values();
  return [...new Set([...changedPaths(files, memories.map(read)), ...ghosts])];
}

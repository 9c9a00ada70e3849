// Finds the deleted open files that CRIU has kept by a temporary link, and turns them into ghost files in the images.
import { imageMessage, imageOf, varintField } from './encode.ts';
import { imageEntries, imageHead } from './entries.ts';
import { fieldOf, fileNames, GHOST, ORIGINAL_ID, REMAP_TYPE } from './ghost-names.ts';

/** A field number of remap_file_path_entry, and the value of its type for a link (remap-file-path.proto). */
const REMAP_ID = 2;
const LINKED = 0n;
const GHOST_FILE_MAGIC = 0x5258_3605;

/** The paths are latin1. */
export interface LinkedFile {
  readonly id: bigint;
  /** The name under which the task had the file, and that of CRIU's link. */
  readonly name: string;
  readonly link: string;
}

/** Takes remap-fpath.img and files.img. */
export function linkedFiles(remaps: Buffer, files: Buffer): LinkedFile[] {
  const linked = imageEntries(remaps).filter((entry) => fieldOf(entry, REMAP_TYPE)?.value === LINKED);
  const names = linked.length === 0 ? new Map<bigint, string>() : fileNames(files);
  return linked.map((entry) => {
    const [id = 0n, link = 0n] = [ORIGINAL_ID, REMAP_ID].map((number) => fieldOf(entry, number)?.value);
    return { id, name: names.get(id) ?? '', link: names.get(link) ?? '' };
  });
}

/** Returns a copy of remap-fpath.img in which these files, by their id, are the ghost files with the given ids. */
export function withGhosts(remaps: Buffer, ghosts: ReadonlyMap<bigint, bigint>): Buffer {
  const entries = imageEntries(remaps).map((entry) => {
    const id = fieldOf(entry, ORIGINAL_ID)?.value ?? -1n;
    const ghost = ghosts.get(id);
    if (ghost === undefined) return entry;
    return Buffer.concat([varintField(ORIGINAL_ID, id), varintField(REMAP_ID, ghost), varintField(REMAP_TYPE, GHOST)]);
  });
  return Buffer.concat([imageHead(remaps), ...entries.flatMap(imageMessage)]);
}

/** Returns the beginning of a ghost file's image (ghost-file.proto). The file's contents follow it. */
export function ghostHead({ uid, gid, mode }: Readonly<Record<'uid' | 'gid' | 'mode', number>>): Buffer {
  const fields = [uid, gid, mode].map((value, index) => varintField(index + 1, BigInt(value)));
  return imageOf(GHOST_FILE_MAGIC, [Buffer.concat(fields)]);
}

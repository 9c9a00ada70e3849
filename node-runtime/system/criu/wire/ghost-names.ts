// Reads and changes how CRIU recreates deleted open files ("ghost files") during a restore.
import { bytesField, imageMessage, imageOf, varintField } from './encode.ts';
import { imageEntries, imageHead } from './entries.ts';
import { findField, withField } from './protobuf.ts';

/** Field numbers of remap_file_path_entry, and the value of its type for a ghost file (remap-file-path.proto). */
const ORIGINAL_ID = 1;
const GHOST_ID = 2;
const REMAP_TYPE = 3;
const GHOST = 1n;
/** Field numbers of file_entry (fdinfo.proto) and of reg_file_entry.name (regfile.proto). */
const FILE_ID = 2;
const REGULAR = 3;
const NAME = 6;
/** Field numbers of ghost_file_entry (ghost-file.proto), which follows the magic numbers and its length. */
const [UID, GID, MODE, DEVICE, INODE] = [1, 2, 3, 4, 5];
const FIRST_ENTRY = 12;
const MAGIC = { remaps: 0x5913_3954, ghost: 0x5258_3605 } as const;

/** Returns the former paths (latin1) of the ghost files by file id, given remap-fpath.img and files.img. */
export function ghostNames(remaps: Buffer, files: Buffer): Map<bigint, string> {
  const ghosts = imageEntries(remaps).filter((entry) => findField(entry, REMAP_TYPE)?.value === GHOST);
  const ids = new Set(ghosts.map((entry) => findField(entry, ORIGINAL_ID)?.value));
  return new Map([...fileNames(files)].filter(([id]) => ids.has(id)));
}

/** Returns the paths (latin1) of all regular files by file id, given files.img. */
export function fileNames(files: Buffer): Map<bigint, string> {
  const names = new Map<bigint, string>();
  for (const entry of imageEntries(files)) {
    const id = findField(entry, FILE_ID)?.value;
    const file = findField(entry, REGULAR)?.bytes;
    const name = file && findField(file, NAME)?.bytes;
    if (id !== undefined && name !== undefined) names.set(id, name.toString('latin1'));
  }
  return names;
}

/** Returns a copy of files.img in which these files have other paths. */
export function withNames(files: Buffer, names: ReadonlyMap<bigint, string>): Buffer {
  const entries = imageEntries(files).map((entry) => {
    const name = names.get(findField(entry, FILE_ID)?.value ?? -1n);
    const file = findField(entry, REGULAR)?.bytes;
    if (name === undefined || file === undefined) return entry;
    return withField(
      entry,
      REGULAR,
      bytesField(REGULAR, withField(file, NAME, bytesField(NAME, Buffer.from(name, 'latin1')))),
    );
  });
  return Buffer.concat([imageHead(files), ...entries.flatMap(imageMessage)]);
}

/**
 * CRIU compares a 64-bit inode number with a truncated one, so on homefs each descriptor and mapping of a deleted file
 * gets a ghost of its own. This gives them one again.
 * @param startOf returns the first bytes of a ghost's image
 * @returns the new remap-fpath.img, and the ghosts that it no longer uses
 */
export function withMergedGhosts(remaps: Buffer, startOf: (id: bigint) => Buffer): { image: Buffer; unused: bigint[] } {
  const [firstOfFile, unused] = [new Map<string, bigint>(), new Set<bigint>()];
  const entries = imageEntries(remaps).map((entry) => {
    const id = findField(entry, GHOST_ID)?.value;
    if (id === undefined || findField(entry, REMAP_TYPE)?.value !== GHOST) return entry;
    const start = startOf(id);
    const ghost = start.subarray(FIRST_ENTRY, FIRST_ENTRY + start.readUInt32LE(FIRST_ENTRY - 4));
    const file = `${findField(ghost, DEVICE)?.value} ${findField(ghost, INODE)?.value}`;
    const first = firstOfFile.get(file) ?? id;
    firstOfFile.set(file, first);
    if (first !== id) unused.add(id);
    return withField(entry, GHOST_ID, varintField(GHOST_ID, first));
  });
  return { image: Buffer.concat([imageHead(remaps), ...entries.flatMap(imageMessage)]), unused: [...unused] };
}

/** Encodes a ghost-file-*.img. */
export function ghostImage(
  { uid, gid, mode }: Readonly<Record<'uid' | 'gid' | 'mode', number>>,
  contents: Buffer,
): Buffer {
  const fields = [varintField(UID, BigInt(uid)), varintField(GID, BigInt(gid)), varintField(MODE, BigInt(mode))];
  return Buffer.concat([imageOf(MAGIC.ghost, [Buffer.concat(fields)]), contents]);
}

/** Returns a copy of remap-fpath.img, which may be empty, in which these files are restored from the ghost. */
export function withGhost(remaps: Buffer, files: readonly bigint[], ghost: bigint): Buffer {
  const added = files.map((id) =>
    Buffer.concat([varintField(ORIGINAL_ID, id), varintField(GHOST_ID, ghost), varintField(REMAP_TYPE, GHOST)]),
  );
  return imageOf(MAGIC.remaps, [...(remaps.length === 0 ? [] : imageEntries(remaps)), ...added]);
}

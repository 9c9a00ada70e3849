// Reads and changes the paths at which CRIU recreates deleted open files ("ghost files") during a restore.
import { bytesField, imageMessage } from './encode.ts';
import { imageEntries, imageHead } from './entries.ts';
import { readFields } from './protobuf.ts';

/** Field numbers of remap_file_path_entry, and the value of its type for a ghost file (remap-file-path.proto). */
const ORIGINAL_ID = 1;
const REMAP_TYPE = 3;
const GHOST = 1n;
/** Field numbers of file_entry (fdinfo.proto) and of reg_file_entry.name (regfile.proto). */
const FILE_ID = 2;
const REGULAR = 3;
const NAME = 6;

/** Returns the former paths (latin1) of the ghost files by file id, given remap-fpath.img and files.img. */
export function ghostNames(remaps: Buffer, files: Buffer): Map<bigint, string> {
  const ghosts = imageEntries(remaps).filter((entry) => fieldOf(entry, REMAP_TYPE)?.value === GHOST);
  const ids = new Set(ghosts.map((entry) => fieldOf(entry, ORIGINAL_ID)?.value));
  return new Map([...fileNames(files)].filter(([id]) => ids.has(id)));
}

/** Returns the paths (latin1) of all regular files by file id, given files.img. */
function fileNames(files: Buffer): Map<bigint, string> {
  const names = new Map<bigint, string>();
  for (const entry of imageEntries(files)) {
    const id = fieldOf(entry, FILE_ID)?.value;
    const file = fieldOf(entry, REGULAR)?.bytes;
    const name = file && fieldOf(file, NAME)?.bytes;
    if (id !== undefined && name !== undefined) names.set(id, name.toString('latin1'));
  }
  return names;
}

/** Returns a copy of files.img in which these files have other paths. */
export function withNames(files: Buffer, names: ReadonlyMap<bigint, string>): Buffer {
  const entries = imageEntries(files).map((entry) => {
    const name = names.get(fieldOf(entry, FILE_ID)?.value ?? -1n);
    const file = fieldOf(entry, REGULAR)?.bytes;
    if (name === undefined || file === undefined) return entry;
    return withField(entry, REGULAR, withField(file, NAME, Buffer.from(name, 'latin1')));
  });
  return Buffer.concat([imageHead(files), ...entries.flatMap(imageMessage)]);
}

function fieldOf(message: Buffer, number: number) {
  return readFields(message).find((field) => field.number === number);
}

function withField(message: Buffer, number: number, bytes: Buffer): Buffer {
  return Buffer.concat(
    readFields(message).map((field, index, all) =>
      field.number === number ? bytesField(number, bytes) : message.subarray(all[index - 1]?.end ?? 0, field.end),
    ),
  );
}

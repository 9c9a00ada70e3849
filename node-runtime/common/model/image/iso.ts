// Reads the volume label and small files of an ISO 9660 image (ECMA-119).

/** Reads `length` bytes at `offset`, or fewer at the end of the file. */
export type ReadAt = (offset: number, length: number) => Promise<Uint8Array>;

/** An opened ISO 9660 image. */
export interface IsoImage {
  /** The volume ID without its padding. */
  readonly volume: string;
  /** The size of the whole image in bytes. */
  readonly size: number;
  /** Returns the start of a file, 64 KiB by default, or undefined if the file does not exist. */
  file(path: string, maxBytes?: number): Promise<Buffer | undefined>;
  /** Returns the position of a file's bytes in the image, or undefined if the file does not exist. */
  locate(path: string): Promise<{ readonly start: number; readonly length: number } | undefined>;
}

const SECTOR = 2048;
const PRIMARY_DESCRIPTOR_OFFSET = 16 * SECTOR;
/** No PlumpOS image has a larger directory. */
const MAX_DIRECTORY_BYTES = 1024 * 1024;
const DEFAULT_MAX_BYTES = 64 * 1024;

interface Extent {
  readonly start: number;
  readonly length: number;
  readonly isDirectory: boolean;
}

/** Opens an image through its primary volume descriptor. Returns undefined if there is none. */
export async function openIso(read: ReadAt): Promise<IsoImage | undefined> {
  const head = Buffer.from(await read(PRIMARY_DESCRIPTOR_OFFSET, SECTOR));
  if (head.length < SECTOR || head[0] !== 1 || head.toString('latin1', 1, 6) !== 'CD001') return undefined;
  const root = extent(head, 156);
  return {
    volume: head.toString('latin1', 40, 72).trimEnd(),
    size: head.readUInt32LE(80) * SECTOR,
    async file(path, maxBytes = DEFAULT_MAX_BYTES) {
      const at = await findFile(read, root, path);
      return at && Buffer.from(await read(at.start, Math.min(at.length, maxBytes)));
    },
    locate: (path) => findFile(read, root, path),
  };
}

async function findFile(read: ReadAt, root: Extent, path: string): Promise<Extent | undefined> {
  let at: Extent | undefined = root;
  for (const name of path.split('/')) {
    if (!at?.isDirectory || at.length > MAX_DIRECTORY_BYTES) return undefined;
    at = findEntry(Buffer.from(await read(at.start, at.length)), name);
  }
  return at?.isDirectory ? undefined : at;
}

/** Records never cross a sector boundary. A length of zero means that the next record starts in the next sector. */
function findEntry(directory: Buffer, name: string): Extent | undefined {
  for (let at = 0; at + 34 <= directory.length; ) {
    const length = directory[at] ?? 0;
    if (length === 0) {
      at = (Math.floor(at / SECTOR) + 1) * SECTOR;
      continue;
    }
    if (length < 34 || at + length > directory.length) return undefined;
    const record = directory.subarray(at, at + length);
    if (33 + (record[32] ?? 0) > length) return undefined;
    if (rockRidgeName(record) === name || isoName(record) === name.toUpperCase()) return extent(directory, at);
    at += length;
  }
  return undefined;
}

function isoName(record: Buffer): string {
  return record.toString('latin1', 33, 33 + (record[32] ?? 0)).replace(/\.?;\d+$/, '');
}

/** Returns the original name, of which plain ISO 9660 keeps only an 8.3 form (IEEE P1282, section 4.1.4, "NM"). */
function rockRidgeName(record: Buffer): string | undefined {
  const nameLength = record[32] ?? 0;
  for (let at = 33 + nameLength + ((nameLength + 1) % 2); at + 5 <= record.length; ) {
    const length = record[at + 2] ?? 0;
    if (length < 4 || at + length > record.length) return undefined;
    if (record.toString('latin1', at, at + 2) === 'NM') return record.toString('utf8', at + 5, at + length);
    at += length;
  }
  return undefined;
}

function extent(bytes: Buffer, at: number): Extent {
  return {
    start: bytes.readUInt32LE(at + 2) * SECTOR,
    length: bytes.readUInt32LE(at + 10),
    isDirectory: ((bytes[at + 25] ?? 0) & 2) !== 0,
  };
}

// Removes all languages except English from the ICU data that is embedded in Node.js, to make the image smaller.

/** The table of contents of ICU's common data inside a program. */
interface IcuTable {
  /** The table's offset in the file. All other offsets count from here. */
  readonly base: number;
  readonly items: readonly IcuItem[];
}

interface IcuItem {
  readonly name: string;
  readonly nameOffset: number;
  readonly dataOffset: number;
  /** The offset of the next item's data, which is the upper bound of this item's. */
  readonly dataEnd: number;
}

/** The result of trimming. */
export interface IcuTrim {
  readonly kept: number;
  readonly dropped: number;
  /** The number of bytes that were zeroed. They take almost no space in a compressed image. */
  readonly zeroed: number;
}

const MIN_ITEMS = 500;
const MAX_ITEMS = 20_000;

/**
 * Trims the data to its root and English resources, in place: the table of contents is compacted and the dropped items
 * are zeroed. `Intl` then supports only English; `normalize`, `\p{…}` and time zones keep working.
 * The format is defined in ICU's common/udata and ucmndata.h: a `CmnD` header, then a table of name and data offsets.
 * @returns undefined, with the program unchanged, unless it has a table of exactly the expected form.
 */
export function trimIcuData(program: Buffer): IcuTrim | undefined {
  const table = findTable(program);
  if (!table) return undefined;
  const kept = table.items.filter((item) => isKept(item.name));
  if (kept.length === table.items.length || !kept.some((item) => item.name.endsWith('/root.res'))) return undefined;
  let zeroed = 0;
  for (const item of table.items) {
    if (isKept(item.name)) continue;
    program.fill(0, table.base + item.dataOffset, table.base + item.dataEnd);
    zeroed += item.dataEnd - item.dataOffset;
  }
  program.writeUInt32LE(kept.length, table.base);
  for (const [i, item] of kept.entries()) {
    program.writeUInt32LE(item.nameOffset, table.base + 4 + 8 * i);
    program.writeUInt32LE(item.dataOffset, table.base + 8 + 8 * i);
  }
  return { kept: kept.length, dropped: table.items.length - kept.length, zeroed };
}

/** Whether an English-only program needs the item with this name, such as `icudt78l/curr/de.res`. */
export function isKept(name: string): boolean {
  const file = name.slice(name.lastIndexOf('/') + 1);
  const [stem = '', extension = ''] = [file.slice(0, file.lastIndexOf('.')), file.slice(file.lastIndexOf('.') + 1)];
  if (['cnv', 'dict', 'spp'].includes(extension) || name.includes('/translit/')) return false;
  if (extension !== 'res') return true;
  const isLocale = /^[a-z]{2,3}(_|$)/.test(stem);
  return !isLocale || stem === 'en' || stem === 'en_US' || stem === 'en_001';
}

function findTable(program: Buffer): IcuTable | undefined {
  for (let at = program.indexOf('CmnD'); at >= 0; at = program.indexOf('CmnD', at + 4)) {
    const table = readTable(program, at - 12);
    if (table) return table;
  }
  return undefined;
}

/** Reads the header and the table at `start`. Returns undefined if anything deviates from the format. */
function readTable(program: Buffer, start: number): IcuTable | undefined {
  if (start < 0 || start + 24 > program.length) return undefined;
  const headerSize = program.readUInt16LE(start);
  const isHeader =
    program[start + 2] === 0xda && program[start + 3] === 0x27 && program[start + 8] === 0 && headerSize < 512;
  const base = start + headerSize;
  if (!isHeader || base + 4 > program.length) return undefined;
  const count = program.readUInt32LE(base);
  if (count < MIN_ITEMS || count > MAX_ITEMS || base + 4 + 8 * count > program.length) return undefined;
  const offsets = Array.from({ length: count }, (_, i) => ({
    nameOffset: program.readUInt32LE(base + 4 + 8 * i),
    dataOffset: program.readUInt32LE(base + 8 + 8 * i),
  }));
  const items = offsets.map((item, i) => ({
    ...item,
    name: nameAt(program, base + item.nameOffset),
    dataEnd: offsets[i + 1]?.dataOffset ?? item.dataOffset,
  }));
  return items.every((item, i) => isValidItem(item, items[i - 1], program.length - base)) ? { base, items } : undefined;
}

function isValidItem(item: IcuItem, previous: IcuItem | undefined, available: number): boolean {
  const inOrder = previous === undefined || (previous.name < item.name && previous.dataOffset <= item.dataOffset);
  return (
    /^icudt\d+[lb]?\/[\w./-]+$/.test(item.name) &&
    inOrder &&
    item.dataEnd >= item.dataOffset &&
    item.dataEnd <= available
  );
}

function nameAt(program: Buffer, offset: number): string {
  const end = program.indexOf(0, offset);
  return end < 0 || end - offset > 100 ? '' : program.toString('latin1', offset, end);
}

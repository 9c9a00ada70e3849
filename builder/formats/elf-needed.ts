// Reads which loader and shared libraries an ELF file needs (System V ABI, chapters 4 and 5).

/** What a program or library needs from the dynamic loader. */
export interface ElfNeeds {
  /** The sonames in DT_NEEDED. */
  readonly needed: readonly string[];
  /** The path of the loader. Only programs have one. */
  readonly interpreter: string | undefined;
  /** Directories that are searched first, from DT_RUNPATH or DT_RPATH. They may contain `$ORIGIN`. */
  readonly runPath: readonly string[];
}

const PT_LOAD = 1;
const PT_DYNAMIC = 2;
const PT_INTERP = 3;
const DT_NEEDED = 1;
const DT_STRTAB = 5;
const DT_RPATH = 15;
const DT_RUNPATH = 29;

/** The size of a word, and the offsets of the fields in the file header and a program header, for each ELF class. */
const LAYOUTS = {
  1: { word: 4, table: 28, entrySize: 42, count: 44, offset: 4, address: 8, size: 16 },
  2: { word: 8, table: 32, entrySize: 54, count: 56, offset: 8, address: 16, size: 32 },
} as const;

type Layout = (typeof LAYOUTS)[keyof typeof LAYOUTS];

interface Segment {
  readonly type: number;
  readonly offset: number;
  readonly address: number;
  readonly size: number;
}

/** Returns undefined unless the file is a little-endian ELF file. A static program has empty lists. */
export function readElfNeeds(file: Buffer): ElfNeeds | undefined {
  if (file.length < 64 || !/^7f454c460[12]01/.test(file.toString('hex', 0, 6))) return undefined;
  const layout = LAYOUTS[file[4] as 1 | 2];
  const segments = readSegments(file, layout);
  const interp = segments.find((segment) => segment.type === PT_INTERP);
  const interpreter = interp && file.toString('latin1', interp.offset, interp.offset + interp.size - 1);
  const dynamic = segments.find((segment) => segment.type === PT_DYNAMIC);
  if (!dynamic) return { needed: [], interpreter, runPath: [] };
  const entries = readDynamic(file, layout, dynamic);
  const strings = fileOffset(segments, entries.find(([tag]) => tag === DT_STRTAB)?.[1] ?? -1);
  if (strings === undefined) return undefined;
  const values = (wanted: number) =>
    entries.filter(([tag]) => tag === wanted).map(([, value]) => stringAt(file, strings + value));
  const runPath = values(DT_RUNPATH)[0] ?? values(DT_RPATH)[0];
  return { needed: values(DT_NEEDED), interpreter, runPath: runPath?.split(':') ?? [] };
}

function readWord(file: Buffer, { word }: Layout, at: number): number {
  return word === 4 ? file.readUInt32LE(at) : Number(file.readBigUInt64LE(at));
}

function readSegments(file: Buffer, layout: Layout): Segment[] {
  const [start, size] = [readWord(file, layout, layout.table), file.readUInt16LE(layout.entrySize)];
  return Array.from({ length: file.readUInt16LE(layout.count) }, (_, i) => start + i * size)
    .filter((at) => at + layout.size + layout.word <= file.length)
    .map((at) => ({
      type: file.readUInt32LE(at),
      offset: readWord(file, layout, at + layout.offset),
      address: readWord(file, layout, at + layout.address),
      size: readWord(file, layout, at + layout.size),
    }));
}

function readDynamic(file: Buffer, layout: Layout, dynamic: Segment): [tag: number, value: number][] {
  const entries: [number, number][] = [];
  const size = 2 * layout.word;
  const end = Math.min(dynamic.offset + dynamic.size, file.length) - size;
  for (let at = dynamic.offset; at <= end; at += size) {
    const tag = readWord(file, layout, at);
    if (tag === 0) break;
    entries.push([tag, readWord(file, layout, at + layout.word)]);
  }
  return entries;
}

function fileOffset(segments: readonly Segment[], address: number): number | undefined {
  const containing = segments.find(
    (segment) => segment.type === PT_LOAD && address >= segment.address && address < segment.address + segment.size,
  );
  return containing && containing.offset + address - containing.address;
}

function stringAt(file: Buffer, offset: number): string {
  return file.toString('latin1', offset, file.indexOf(0, offset));
}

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
const DT_NEEDED = 1n;
const DT_STRTAB = 5n;
const DT_RPATH = 15n;
const DT_RUNPATH = 29n;

interface Segment {
  readonly type: number;
  readonly offset: number;
  readonly address: number;
  readonly size: number;
}

/** Returns undefined unless the file is a 64-bit little-endian ELF file. A static program has empty lists. */
export function readElfNeeds(file: Buffer): ElfNeeds | undefined {
  if (file.length < 64 || file.toString('latin1', 0, 6) !== '\x7fELF\x02\x01') return undefined;
  const segments = readSegments(file);
  const interp = segments.find((segment) => segment.type === PT_INTERP);
  const interpreter = interp && file.toString('latin1', interp.offset, interp.offset + interp.size - 1);
  const dynamic = segments.find((segment) => segment.type === PT_DYNAMIC);
  if (!dynamic) return { needed: [], interpreter, runPath: [] };
  const entries = readDynamic(file, dynamic);
  const strings = fileOffset(segments, Number(entries.find(([tag]) => tag === DT_STRTAB)?.[1] ?? -1n));
  if (strings === undefined) return undefined;
  const values = (wanted: bigint) =>
    entries.filter(([tag]) => tag === wanted).map(([, value]) => stringAt(file, strings + Number(value)));
  const runPath = values(DT_RUNPATH)[0] ?? values(DT_RPATH)[0];
  return { needed: values(DT_NEEDED), interpreter, runPath: runPath?.split(':') ?? [] };
}

function readSegments(file: Buffer): Segment[] {
  const [start, size, count] = [Number(file.readBigUInt64LE(32)), file.readUInt16LE(54), file.readUInt16LE(56)];
  return Array.from({ length: count }, (_, i) => start + i * size)
    .filter((at) => at + 56 <= file.length)
    .map((at) => ({
      type: file.readUInt32LE(at),
      offset: Number(file.readBigUInt64LE(at + 8)),
      address: Number(file.readBigUInt64LE(at + 16)),
      size: Number(file.readBigUInt64LE(at + 32)),
    }));
}

function readDynamic(file: Buffer, dynamic: Segment): [tag: bigint, value: bigint][] {
  const entries: [bigint, bigint][] = [];
  const end = Math.min(dynamic.offset + dynamic.size, file.length) - 16;
  for (let at = dynamic.offset; at <= end; at += 16) {
    const tag = file.readBigUInt64LE(at);
    if (tag === 0n) break;
    entries.push([tag, file.readBigUInt64LE(at + 8)]);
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

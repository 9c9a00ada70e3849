// Finds a section of an ELF file by name (System V ABI, chapter 4).

/** The size of a section header in 64-bit and 32-bit files. */
const HEADER = { elf64: 64, elf32: 40 } as const;

/** The offsets of the fields `sh_offset` and `sh_size` in a section header. */
const FIELDS = {
  elf64: { offset: 24, size: 32 },
  elf32: { offset: 16, size: 20 },
} as const;

/** The word size of an ELF file and the bytes of one section, which are undefined if no section has that name. */
export interface ElfSection {
  readonly is64: boolean;
  readonly bytes: Buffer | undefined;
}

/** Returns undefined if the file is not a little-endian ELF file or is damaged. */
export function elfSection(file: Buffer, name: string): ElfSection | undefined {
  if (file.length < 64 || file.toString('latin1', 0, 4) !== '\x7fELF' || file[5] !== 1) return undefined;
  const is64 = file[4] === 2;
  try {
    return { is64, bytes: findSection(file, is64, name) };
  } catch {
    return undefined; // A RangeError: an offset points outside the file.
  }
}

function findSection(file: Buffer, is64: boolean, name: string): Buffer | undefined {
  const start = is64 ? Number(file.readBigUInt64LE(0x28)) : file.readUInt32LE(0x20);
  const count = file.readUInt16LE(is64 ? 0x3c : 0x30);
  const step = is64 ? HEADER.elf64 : HEADER.elf32;
  const names = sectionBytes(file, start + step * file.readUInt16LE(is64 ? 0x3e : 0x32), is64);
  for (let i = 0; i < count; i++) {
    const header = start + step * i;
    const nameAt = file.readUInt32LE(header);
    const end = names.indexOf(0, nameAt);
    if (names.toString('latin1', nameAt, end) === name) return sectionBytes(file, header, is64);
  }
  return undefined;
}

function sectionBytes(file: Buffer, header: number, is64: boolean): Buffer {
  const at = is64 ? FIELDS.elf64 : FIELDS.elf32;
  const read = (field: number) =>
    is64 ? Number(file.readBigUInt64LE(header + field)) : file.readUInt32LE(header + field);
  const from = read(at.offset);
  return file.subarray(from, from + read(at.size));
}

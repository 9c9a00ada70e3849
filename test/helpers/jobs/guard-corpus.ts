// Small ELF files and instructions for the fuzz targets of test/fixtures/fuzz/guard.

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');

/** Little-endian fields. Each digit of `widths` is the size of one. */
function fields(widths: string, ...values: number[]): Buffer {
  const parts = Array.from(widths, (width, index) => {
    const bytes = Buffer.alloc(8);
    bytes.writeBigInt64LE(BigInt(values[index] ?? 0));
    return bytes.subarray(0, Number(width));
  });
  return Buffer.concat(parts);
}

const INSTRUCTIONS: readonly Buffer[] = [
  '0f 28 c1', // movaps
  'f3 48 0f bc c7', // tzcnt
  'f3 0f bd 44 24 08', // lzcnt
  '66 0f 3a 0f c1 04', // palignr
  'c5 fd fe c1', // vpaddd with 256 bits
  'c4 e2 71 a9 05 00 01 00 00', // vfmadd213sd
  '62 f1 7c 48 58 c1', // vaddps with 512 bits
  '8f e8 78 c0 c1 01', // vprotb
  '64 48 a1 00 00 00 00 00 00 00 00', // movabs
].map(hex);

/** The start of glibc's _start, with a call to the end of the code. */
const START = hex('31 ed 49 89 d1 5e e8 60 00 00 00');
/** The instructions by which the guard recognises ld.so's trampoline with XSAVE. */
const TRAMPOLINE = hex('53 48 89 e3 48 83 e4 c0 48 2b 25 00 00 00 00 0f ae 64 24 40 41 ff e3');
const CODE = Buffer.concat([START, ...INSTRUCTIONS, TRAMPOLINE]);

/** The offset of each part, which is also its address. */
const AT = { segments: 64, code: 320, dynamic: 448, symbols: 576, names: 600, rela: 672, unwind: 704, sections: 768 };
const FILE_BYTES = 896;
const PT = { load: 1, dynamic: 2, interp: 3, unwind: 0x6474e550 };
const DT = { strtab: 5, symtab: 6, rela: 7, relasz: 8, strsz: 10 };
const [GLOBAL_IFUNC, IRELATIVE, UNWIND_FORMAT] = [0x1a, 37, 0x3b031b01];

interface ElfOptions {
  readonly isStatic?: boolean;
  readonly hasSections?: boolean;
  /** Further strings for the table that names both the symbols and the sections. */
  readonly more?: string;
}

function elfFile({ isStatic = false, hasSections = true, more = '' }: ElfOptions): Buffer {
  const names = Buffer.from(`\0__x86_get_cpuid_feature_leaf\0ptrace\0${more}\0`);
  const segment = (type: number, at: number, bytes = 0) => fields('44888888', type, 5, at, at, at, bytes, bytes);
  const section = (type: number, flags: number, at: number, bytes: number) =>
    fields('4488884488', 0, type, flags, at, at, bytes);
  const segments = [segment(PT.load, 0, FILE_BYTES), segment(PT.dynamic, AT.dynamic), segment(PT.unwind, AT.unwind)];
  if (!isStatic) segments.push(segment(PT.interp, AT.names));
  const counts = [64, 56, segments.length, 64, hasSections ? 2 : 0, 1];
  const header = fields('2248884222222', 3, 62, 1, AT.code, AT.segments, AT.sections, 0, ...counts);
  const tables = [DT.strtab, AT.names, DT.strsz, names.length, DT.symtab, AT.symbols, DT.rela, AT.rela, DT.relasz, 24];
  const trampoline = AT.code + CODE.length - TRAMPOLINE.length;
  const parts: Record<keyof typeof AT, Buffer> = {
    segments: Buffer.concat(segments),
    code: CODE,
    dynamic: fields('8'.repeat(tables.length), ...tables),
    symbols: fields('411288', 1, GLOBAL_IFUNC, 0, 1, AT.code),
    names,
    rela: fields('888', 0, IRELATIVE, AT.code),
    // One entry, and the function's length where its FDE has it.
    unwind: fields('444444', UNWIND_FORMAT, 0, 1, trampoline - AT.unwind, 8, TRAMPOLINE.length),
    sections: Buffer.concat([section(1, 6, AT.code, CODE.length), section(3, 0, AT.names, names.length)]),
  };
  const file = Buffer.concat([Buffer.from('\x7fELF\x02\x01\x01'.padEnd(16, '\0')), header], FILE_BYTES);
  for (const [name, bytes] of Object.entries(parts)) bytes.copy(file, AT[name as keyof typeof AT]);
  return file;
}

const ELF_FILES: readonly Buffer[] = [{}, { isStatic: true }, { hasSections: false }, { more: '.gopclntab' }].map(
  elfFile,
);

export const GUARD_CORPUS: Readonly<Record<string, readonly Buffer[]>> = {
  instruction: INSTRUCTIONS,
  'elf-file': ELF_FILES,
  'elf-memory': ELF_FILES,
};

// Asks binutils what x86 code means: objdump for its instructions, and the assembler for the extensions that they need.
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { execa } from 'execa';
import type { Tools } from '#builder/host/tool-tree.ts';

/** The text of each instruction by its bytes, which are in hexadecimal. */
export type Disassembly = Map<string, string>;

/** objdump's marks for bytes that are no instruction, and a prefix that it prints alone. */
const INVALID = /\bbad\b|^\.byte|^(?:(?:rex[.\w]*|data16|addr32|lock|repn?z|[c-gs]s) ?)+$/;

/** @param input the file, with the options that select its code */
export async function disassemble(tools: Tools, input: readonly string[]): Promise<Disassembly> {
  const options = ['--insn-width=15', '--no-addresses', '-M', 'intel64'];
  const { stdout } = await tools.run('objdump', [...options, ...input], { maxBuffer: 512e6 });
  const found: Disassembly = new Map();
  for (const [, bytes = '', text = ''] of stdout.matchAll(/^\t((?:\w\w )+) *\t([^#<\n]*)/gm))
    if (!INVALID.test(text.trim())) found.set(bytes.replaceAll(' ', ''), text.trim());
  return found;
}

export interface Trial {
  readonly text: string;
  /** What the CPU has beyond the first x86-64, in the assembler's names. Undefined stands for everything. */
  readonly extensions: readonly string[] | undefined;
}

function archDirectives({ extensions }: Trial): string {
  if (extensions === undefined) return '.arch default';
  return ['.arch generic64', ...extensions.map((name) => `.arch .${name}`)].join(';');
}

/** Returns the trials whose instruction the assembler rejects. It writes its files into `directory`. */
export async function rejected<T extends Trial>(tools: Tools, directory: string, trials: readonly T[]): Promise<T[]> {
  const lines = [...Map.groupBy(trials, ({ extensions }) => extensions?.join()).values()].flatMap((group) => [
    archDirectives(group[0]!),
    ...group,
  ]);
  const source = path.join(directory, 'trials.s');
  writeFileSync(source, lines.map((line) => `${typeof line === 'string' ? line : line.text}\n`).join(''));
  const { file, args } = tools.command('as');
  const options = { env: { LC_ALL: 'C' }, reject: false };
  const { stderr } = await execa(file, [...args, '--64', '-W', '-o', `${source}.o`, source], options);
  return [...new Set(Array.from(stderr.matchAll(/:(\d+): Error/g), ([, line]) => lines[Number(line) - 1]))].map(
    (line) => {
      if (typeof line !== 'object') throw new Error(`the assembler rejects '${line}'`);
      return line;
    },
  );
}

const range = (length: number, first = 0): number[] => Array.from({ length }, (_, index) => first + index);

/** Every sequence that has one choice of each list. */
function product(...lists: (readonly (number | readonly number[])[])[]): number[][] {
  return lists.reduce<number[][]>(
    (heads, list) => heads.flatMap((head) => list.map((next) => head.concat(next))),
    [[]],
  );
}

/** It serves as the immediate, and its rest is one NOP, so objdump finds the start of the next case. */
const PADDING = [...Array<number>(8).fill(0x66), 0x90];
const OPCODES = range(256);
/** A register operand and a memory operand, with different registers because a gather demands that. */
const operands = (reg: number) => [[0xc2 | (reg << 3)], [0x44 | (reg << 3), 0x18, 0x10]];

/** Returns raw code with every opcode of every encoding, whether or not it is an instruction. */
export function everyOpcode(): Buffer {
  const [one, all] = [operands(1), range(8).flatMap(operands)];
  const prefixes = [[], 0x66, 0xf2, 0xf3];
  // The last byte of VEX and XOP has W, an unused register, L and the prefix.
  const last = range(8, 0x78).flatMap((byte) => [byte, byte | 0x80]);
  const cases = [
    product([[], 0x66, 0x67, 0x48], OPCODES, all),
    product(prefixes, [0x0f], OPCODES, all),
    product(prefixes, [0x0f], [0x01, 0xae, 0xc7], range(64, 0xc0)),
    product(prefixes, [0x0f], [0x38, 0x3a], OPCODES, one),
    product([0xc6, 0xc7], [0xf8]),
    product([0x0f], [0x0f], [0xc1], OPCODES),
    product([0xc5], range(8, 0xf8), OPCODES, one),
    product([0xc4], [0xe1, 0xe2, 0xe3], last, OPCODES, one),
    product([0xc4], [0xe1, 0xe2], last, [0x49, 0x71, 0x72, 0x73, 0xae, 0xf3], all),
    product([0x8f], [0xe8, 0xe9, 0xea], [0x78, 0x7c], OPCODES, one),
    product([0x62], [0xf1, 0xf2, 0xf3, 0xf5, 0xf6], [...range(4, 0x7c), 0xfd], [0x49], OPCODES, one),
  ];
  return Buffer.from(cases.flat().flatMap((bytes) => bytes.concat(PADDING)));
}

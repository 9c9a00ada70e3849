// Decodes the parts of a core-*.img that depend on the CPU (CRIU's images/core.proto and core-x86.proto).
import { imageEntries } from './entries.ts';
import { type Field, readFields } from './protobuf.ts';

export interface ThreadState {
  /** The register sets that are not all zero, by their number in XCR0. */
  readonly vectorSets: readonly { readonly set: number; readonly bytes: Buffer }[];
  /** The size of the alternate signal stack, or 0 without one. */
  readonly signalStackBytes: number;
}

/** The field numbers on the way to `user_x86_xsave_entry` and to `thread_sas_entry`. */
const XSAVE = [2, 3, 13];
const SIGNAL_STACK = [5, 7];
const STACK_SIZE = 2;
/** The upper halves of YMM, the mask registers, the upper halves of ZMM 0 to 15, and ZMM 16 to 31. */
const SETS = [
  { set: 2, field: 2, wordBytes: 4 },
  { set: 5, field: 5, wordBytes: 8 },
  { set: 6, field: 6, wordBytes: 8 },
  { set: 7, field: 7, wordBytes: 8 },
] as const;

/** @throws PlumpError PLUMP_PROTOCOL if the image is damaged */
export function threadStateIn(image: Buffer): ThreadState {
  const core = imageEntries(image).flatMap(readFields);
  const xsave = descend(core, XSAVE);
  const vectorSets = SETS.flatMap(({ set, field, wordBytes }) => {
    const words = valuesOf(xsave, field);
    if (words.every((word) => word === 0n)) return [];
    const bytes = Buffer.alloc(words.length * wordBytes + 8);
    words.forEach((word, index) => void bytes.writeBigUInt64LE(BigInt.asUintN(64, word), index * wordBytes));
    return [{ set, bytes: bytes.subarray(0, -8) }];
  });
  return { vectorSets, signalStackBytes: Number(valuesOf(descend(core, SIGNAL_STACK), STACK_SIZE)[0] ?? 0) };
}

function descend(fields: readonly Field[], [first, ...rest]: readonly number[]): readonly Field[] {
  if (first === undefined) return fields;
  const bytes = fields.find(({ number }) => number === first)?.bytes;
  return bytes === undefined ? [] : descend(readFields(bytes), rest);
}

function valuesOf(fields: readonly Field[], wanted: number): bigint[] {
  return fields.flatMap(({ number, value }) => (number === wanted && value !== undefined ? [value] : []));
}

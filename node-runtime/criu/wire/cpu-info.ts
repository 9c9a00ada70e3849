// Narrows CRIU's CPU check (`--cpu-cap=fpu`) to the register state that a job can see.
import { imageEntries } from './entries.ts';
import { damagedImage, readFields } from './protobuf.ts';

/** Field numbers of cpuinfo_entry and cpuinfo_x86_entry in CRIU's images/cpuinfo.proto. */
const X86_ENTRY = 1;
const CAPABILITY = 6;
const XFEATURES_MASK = 8;
const XSAVE_SIZE = 9;
const XSAVE_SIZE_MAX = 10;
/** CRIU has no field with this number, so it skips one. */
const UNKNOWN = 15;

/** Positions in the list of capability words. */
const OSXSAVE = { word: 4, mask: 1n << 27n } as const;
const XSAVES = { word: 10, mask: 1 << 3 } as const;

/**
 * Edits cpuinfo.img in place. CRIU also compares the register sets that the hardware could enable, and XSAVES, which
 * only the kernel can execute. It would therefore refuse unlike CPUs that `--cpu-level` has given one layout. CRIU
 * skips a comparison whose field is absent, so those fields are removed. It still compares FXSR, OSXSAVE and the size
 * of the enabled XSAVE area.
 * @throws PlumpError PLUMP_PROTOCOL if the image is damaged
 */
export function keepVisibleCpuState(image: Buffer): void {
  const [entry] = imageEntries(image);
  const cpu = entry && readFields(entry).find(({ number }) => number === X86_ENTRY)?.bytes;
  if (cpu === undefined) throw damagedImage();
  const fields = readFields(cpu);
  const words = fields.filter(({ number }) => number === CAPABILITY);
  const usesXsave = ((words[OSXSAVE.word]?.value ?? 0n) & OSXSAVE.mask) !== 0n;
  // With XSAVE disabled, CPUID still reports a size, but no program can use the instruction.
  const removed = [XFEATURES_MASK, XSAVE_SIZE_MAX, ...(usesXsave ? [] : [XSAVE_SIZE])];
  // Each of these tags is the one byte before its value.
  for (const { number, offset } of fields) if (removed.includes(number)) cpu[offset - 1] = UNKNOWN << 3;
  // The first byte of a varint holds its lowest seven bits.
  const at = words[XSAVES.word]?.offset;
  if (at !== undefined) cpu.writeUInt8(cpu.readUInt8(at) & ~XSAVES.mask, at);
}

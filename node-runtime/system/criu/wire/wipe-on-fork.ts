// Preserves MADV_WIPEONFORK across a migration. Random number generators keep their state in such memory, so without
// the flag a parent and its children would produce the same bytes. CRIU records the flag only from 4.2 on, but every
// version restores all madvise bits that an image holds.
import { bytesField, imageMessage, varintField } from './encode.ts';
import { imageEntries, imageHead } from './entries.ts';
import { type Field, readFields } from './protobuf.ts';

/** Field numbers of mm_entry.vmas (mm.proto) and of vma_entry (vma.proto). */
const VMAS = 14;
const VMA = { start: 1, flags: 6, madvise: 9 } as const;
/** An image stores each advice as the bit with the advice's number. */
const WIPE_ON_FORK_BIT = 1n << 18n;
const MAP_TYPE = 0xfn;
const MAP_PRIVATE = 2n;
const MAP_DROPPABLE = 8n;

/** Returns the start addresses of the mappings that have the flag `wf` in the text of /proc/PID/smaps. */
export function parseWipeOnFork(smaps: string): Set<bigint> {
  const starts = new Set<bigint>();
  for (const { index } of smaps.matchAll(/^VmFlags:.* wf\b/gm)) {
    // The last "Size:" line before the flags follows the line with the mapping's address range.
    const line = smaps.lastIndexOf('\n', smaps.lastIndexOf('\nSize:', index) - 1) + 1;
    starts.add(BigInt(`0x${smaps.slice(line, smaps.indexOf('-', line))}`));
  }
  return starts;
}

/**
 * Returns a copy of an mm-*.img in which the mappings with these start addresses are wiped on fork. A MAP_DROPPABLE
 * mapping among them becomes MAP_PRIVATE, because kernels before 6.11 cannot create it.
 * @throws PlumpError PLUMP_PROTOCOL
 */
export function withWipeOnFork(image: Buffer, starts: ReadonlySet<bigint>): Buffer {
  const markMapping = (mapping: Buffer): Buffer => {
    const fields = readFields(mapping);
    const valueOf = (number: number) => fields.find((field) => field.number === number)?.value ?? 0n;
    if (!starts.has(valueOf(VMA.start))) return mapping;
    const flags = valueOf(VMA.flags);
    const isDroppable = (flags & MAP_TYPE) === MAP_DROPPABLE;
    return Buffer.concat([
      mapFields(mapping, ({ number }) =>
        number === VMA.flags || number === VMA.madvise ? Buffer.alloc(0) : undefined,
      ),
      varintField(VMA.flags, isDroppable ? (flags & ~MAP_TYPE) | MAP_PRIVATE : flags),
      varintField(VMA.madvise, valueOf(VMA.madvise) | WIPE_ON_FORK_BIT),
    ]);
  };
  const entries = imageEntries(image).map((entry) =>
    mapFields(entry, ({ number, bytes }) =>
      number === VMAS && bytes ? bytesField(VMAS, markMapping(bytes)) : undefined,
    ),
  );
  return Buffer.concat([imageHead(image), ...entries.flatMap(imageMessage)]);
}

/** Copies a message. `replace` returns the new encoding of a field, tag included, or undefined to keep the field. */
function mapFields(message: Buffer, replace: (field: Field) => Buffer | undefined): Buffer {
  const fields = readFields(message);
  return Buffer.concat(
    fields.map((field, index) => replace(field) ?? message.subarray(fields[index - 1]?.end ?? 0, field.end)),
  );
}

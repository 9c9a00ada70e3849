import { imageEntries } from './entries.ts';
import { readFields } from './protobuf.ts';

/** file_entry.reg, and of reg_file_entry (regfile.proto) the size and what tells a program from others. */
const REGULAR = 3;
const SIZE = 8;
const BUILD_ID = 11;
/** A number that CRIU has no field for: it passes over it. */
const UNKNOWN = 15;

/**
 * Repairs files.img in place: CRIU refuses a file that has another size than it had at the dump. A log that others write to has; only of
 * programs and libraries it would be another one. Returns of how many files the size does not count any more.
 */
export function forgetSizes(image: Buffer): number {
  let forgotten = 0;
  for (const entry of imageEntries(image)) {
    const file = readFields(entry).find((field) => field.number === REGULAR)?.bytes;
    const fields = file ? readFields(file) : [];
    const size = fields.find((field) => field.number === SIZE);
    if (!file || !size || fields.some((field) => field.number === BUILD_ID)) continue;
    // Both tags are one byte before the number.
    file[size.offset - 1] = UNKNOWN << 3;
    forgotten++;
  }
  return forgotten;
}

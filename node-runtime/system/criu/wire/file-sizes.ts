// CRIU refuses to restore an open file whose size has changed since the dump. This module lifts that check for data
// files, such as a log that other processes append to.
import { imageEntries } from './entries.ts';
import { findField, readFields } from './protobuf.ts';

/** Field numbers of file_entry.reg, and of reg_file_entry.size and build_id (regfile.proto). */
const REGULAR = 3;
const SIZE = 8;
const BUILD_ID = 11;
/** CRIU has no field with this number and skips it. */
const UNKNOWN = 15;

/**
 * Removes file sizes from files.img in place and returns how many it removed. Programs and libraries, which have a
 * build ID, keep their size, because for them a different size means a different file.
 */
export function forgetSizes(image: Buffer): number {
  let removed = 0;
  for (const entry of imageEntries(image)) {
    const file = findField(entry, REGULAR)?.bytes;
    const fields = file ? readFields(file) : [];
    const size = fields.find((field) => field.number === SIZE);
    if (!file || !size || fields.some((field) => field.number === BUILD_ID)) continue;
    // The old and the new tag are both one byte long, and the tag precedes the value.
    file[size.offset - 1] = UNKNOWN << 3;
    removed++;
  }
  return removed;
}

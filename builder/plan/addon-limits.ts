// Limits the size and the number of entries of all add-ons together.
import { PlumpError } from '#runtime/common/base/errors.ts';
import { printable } from '#runtime/common/base/printable.ts';
import type { TarEntry } from '../formats/tar-entry.ts';

/** All add-ons become one file on the medium, and an ISO 9660 extent holds less than 4 GiB. */
export const MAX_ADDON_BYTES = 4_000_000_000;
/** The builder keeps every entry in memory, and the manifest lists each file. */
const MAX_ADDON_ENTRIES = 200_000;
/** What to do about add-ons that are too large. */
export const TOO_LARGE_HINT = 'keep large data on the head: a job sees the files of the PC it was started on';

/** Counts entries as their headers are read, so that an oversized file is rejected before it is decompressed. */
export class AddonBudget {
  #bytes = 0;
  #entries = 0;

  /** @throws PlumpError PLUMP_PACKAGE if this entry exceeds a limit. */
  add(entry: TarEntry, where: string): void {
    this.#bytes += entry.size;
    this.#entries++;
    if (this.#bytes <= MAX_ADDON_BYTES && this.#entries <= MAX_ADDON_ENTRIES) return;
    const limit =
      this.#bytes > MAX_ADDON_BYTES ? `${MAX_ADDON_BYTES / 1e9} GB unpacked` : `${MAX_ADDON_ENTRIES} entries`;
    throw new PlumpError(
      'PLUMP_PACKAGE',
      `${where}: with ${printable(entry.path)}, the add-ons exceed the limit of ${limit}`,
      {
        hint: TOO_LARGE_HINT,
      },
    );
  }
}

// The file contents.json on an ISO, which says what the image contains and has the checksum of each file.
import { createHash } from 'node:crypto';
import { boolean, type Decoded, integer, list, object, optional, text } from '../../base/decoder.ts';

export const CONTENTS_FILE = 'contents.json';

/** xorriso writes its boot information table into the first bytes of this loader. */
const PATCHED = { file: 'isolinux/isolinux.bin', bytes: 64 } as const;

const component = object({ name: text(), version: text() });

export const decodeContents = object({
  format: integer(1, 1),
  arch: text(),
  suite: text(),
  secureBoot: boolean,
  minimumRamMB: object({ cd: integer(), pxe: integer(), uefi: optional(integer()) }),
  kernels: list(object({ name: text(), release: text() })),
  /** The tarballs, each with the Debian packages that `package add` was asked for. */
  addons: list(object({ file: text(), packages: list(component) })),
  /** The main programs. manifest.json lists all packages. */
  versions: list(component),
  files: list(object({ path: text(), sha256: text() })),
});

export type IsoContents = Decoded<typeof decodeContents>;

/** The checksum that contents.json has for the file at this path of the ISO. */
export async function contentsChecksum(
  file: string,
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<string> {
  const sum = createHash('sha256');
  let toSkip = file === PATCHED.file ? PATCHED.bytes : 0;
  for await (const chunk of chunks) {
    sum.update(chunk.subarray(toSkip));
    toSkip = Math.max(0, toSkip - chunk.length);
  }
  return sum.digest('hex');
}

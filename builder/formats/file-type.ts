// Identifies archives and compressed files by their first bytes, because their names are often wrong.

/** The number of leading bytes that {@link identifyFile} looks at: one tar header. */
export const SIGNATURE_BYTES = 512;

/** Each type with its signature, as a pattern over the hexadecimal form of the first bytes. The first match wins. */
const SIGNATURES = [
  // A tar archive starts with a file name, which can look like any other signature.
  ['tar', /^.{514}7573746172/],
  ['gzip', /^1f8b/],
  ['xz', /^fd377a585a00/],
  // pzstd starts with a skippable frame.
  ['zstd', /^(28b52ffd|5.2a4d18)/],
  ['bzip2', /^425a683[1-9]/],
  ['lz4', /^04224d18/],
  ['lzip', /^4c5a4950/],
  ['lzma', /^5d0000/],
  ['legacy lz4', /^02214c18/],
  ['lzop', /^894c5a4f/],
  ['compress (.Z)', /^1f9d/],
  ['ZIP', /^504b0304/],
  ['7-Zip', /^377abcaf271c/],
  ['RAR', /^52617221/],
  ['Debian package', /^213c617263683e0a64656269616e/],
  ['RPM package', /^edabeedb/],
  ['cpio', /^3037303730/],
  ['ELF', /^7f454c46/],
] as const;

/** A type of file that can be recognised by its content. */
export type FileType = (typeof SIGNATURES)[number][0] | 'HTML' | 'Git LFS pointer';

/** Returns the type of a file that starts with these bytes, or undefined if it is not recognised. */
export function identifyFile(head: Buffer): FileType | undefined {
  const hex = head.toString('hex', 0, SIGNATURE_BYTES);
  const text = head.toString('latin1', 0, SIGNATURE_BYTES);
  const type = SIGNATURES.find(([, signature]) => signature.test(hex))?.[0];
  if (type !== undefined) return type;
  if (/^\s*<(!doctype html|html)/i.test(text)) return 'HTML';
  return text.startsWith('version https://git-lfs') ? 'Git LFS pointer' : undefined;
}

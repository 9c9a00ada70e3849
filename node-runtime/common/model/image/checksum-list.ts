// Reads the output of sha256sum, as in the file SHA256SUMS of a build or a release.

const DIGITS = 64;

/** Returns the hexadecimal SHA-256 that the list gives for the file of this name, if any. */
export function listedChecksum(list: string, name: string): string | undefined {
  return list
    .split(/\r?\n/)
    .find((line) => line.slice(DIGITS + 2) === name)
    ?.slice(0, DIGITS);
}

// Decodes text files that people write by hand, whichever editor or operating system saved them.

/** Returns the encoding that a UTF-16 byte order mark announces, or undefined if the bytes start with none. */
export function utf16Encoding(bytes: Uint8Array): 'utf-16le' | 'utf-16be' | undefined {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return 'utf-16le';
  return bytes[0] === 0xfe && bytes[1] === 0xff ? 'utf-16be' : undefined;
}

/**
 * Decodes UTF-8, or UTF-16 with a byte order mark. The mark is removed, CRLF and CR become LF, and invalid bytes become
 * U+FFFD, so that a comment in a legacy encoding does no harm.
 */
export function decodeText(bytes: Uint8Array): string {
  const encoding = utf16Encoding(bytes);
  // Buffer is used instead of TextDecoder because the image's Node.js has no ICU converter data.
  const data = Buffer.from(encoding === undefined ? bytes : bytes.subarray(0, bytes.length & ~1));
  if (encoding === 'utf-16be') data.swap16();
  return data
    .toString(encoding === undefined ? 'utf8' : 'utf16le')
    .replace(/^\ufeff/, '')
    .replace(/\r\n?/g, '\n');
}

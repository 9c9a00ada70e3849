// Converts the byte strings in which paths and program arguments are stored.

/** Decodes a byte string (one latin1 character per byte) as UTF-8, for display and for Node.js's file functions. */
export function textOf(bytes: string): string {
  return Buffer.from(bytes, 'latin1').toString('utf8');
}

/** Encodes a text as UTF-8, and returns that as a byte string. */
export function bytesOf(text: string): string {
  return Buffer.from(text).toString('latin1');
}

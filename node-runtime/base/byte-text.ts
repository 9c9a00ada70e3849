// Converts the byte strings in which paths and program arguments are stored.

/** Decodes a byte string (one latin1 character per byte) as UTF-8, for display and for Node.js's file functions. */
export function textOf(bytes: string): string {
  return Buffer.from(bytes, 'latin1').toString('utf8');
}

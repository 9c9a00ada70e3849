// Reads small kernel files as byte strings.
import { readFileSync } from 'node:fs';

const UTF8 = { encoding: 'utf8' } as const;
const NOT_ASCII = /[\x80-\uffff]/;

/**
 * Reads a file as latin1, one character per byte. It tries UTF-8 first, because Node.js reads that several times faster
 * than other encodings. Nearly all of these files are ASCII, and many are read every second.
 * @throws Error as readFileSync does
 */
export function readBytes(file: string): string {
  const text = readFileSync(file, UTF8);
  return NOT_ASCII.test(text) ? readFileSync(file, 'latin1') : text;
}

/** Like {@link readBytes}, but returns '' if the file cannot be read. */
export function readText(file: string): string {
  try {
    return readBytes(file);
  } catch {
    return '';
  }
}

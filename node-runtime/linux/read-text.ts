import { readFileSync } from 'node:fs';

const UTF8 = { encoding: 'utf8' } as const;
const NOT_ASCII = /[\x80-\uffff]/;

/**
 * A file of the kernel's as bytes, one character each. Node.js reads UTF-8 in one call, and all else through buffers of its own at
 * several times the cost; nearly all of these files are plain ASCII, and many are read every second.
 * @throws Error as readFileSync
 */
export function readBytes(file: string): string {
  const text = readFileSync(file, UTF8);
  return NOT_ASCII.test(text) ? readFileSync(file, 'latin1') : text;
}

/** {@link readBytes}; empty when it is not there, or has just gone. */
export function readText(file: string): string {
  try {
    return readBytes(file);
  } catch {
    return '';
  }
}

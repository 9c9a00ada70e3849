// Adapts an open file to the random-access interface of the ISO reader.
import type { FileHandle } from 'node:fs/promises';
import type { ReadAt } from './iso.ts';

export function readAt(file: FileHandle): ReadAt {
  return async (offset, length) => {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, offset);
    return buffer.subarray(0, bytesRead);
  };
}

// Writes pointers into C structures. They have 8 bytes on amd64 and 4 on a 32-bit node.
import { getRawPointer } from 'node:ffi';

/** The size of a pointer, and also of `long` and `size_t`. */
export const POINTER_BYTES = process.arch === 'ia32' ? 4 : 8;

/** Stores the address of `target` in a structure. The caller must keep `target` alive while the pointer is in use. */
export function writePointer(structure: Buffer, offset: number, target: Uint8Array): void {
  const address = getRawPointer(target);
  if (POINTER_BYTES === 8) structure.writeBigUInt64LE(address, offset);
  else structure.writeUInt32LE(Number(address), offset);
}

// Blanks the parts of the Node.js binary that the agent never uses, so that the image compresses better.
import { elfSection } from './elf-section.ts';

/** These tables lead C++ exceptions to their handlers. Node.js and V8 have no handlers, so a throw is fatal anyway. */
const UNWIND_TABLES = ['.eh_frame_hdr', '.eh_frame'];
/** The start of a string that holds a base64-encoded WebAssembly module: its magic number and version. */
const MODULE = Buffer.from('"AGFzbQEAAAAB');
/** The TypeScript compiler is the only module of this size in Node.js. */
const COMPILER_BYTES = 1_000_000;

/**
 * Blanks the unwind tables and the TypeScript compiler in place; our programs are bundled JavaScript. Workers, node:ffi
 * and node:sqlite keep working.
 * @returns the number of bytes blanked, or 0 if the program does not look as expected.
 */
export function blankUnusedParts(program: Buffer): number {
  const tables = UNWIND_TABLES.map((name) => elfSection(program, name)?.bytes ?? Buffer.of());
  for (const table of tables) table.fill(0);
  let blanked = tables.reduce((sum, { length }) => sum + length, 0);
  for (let at = program.indexOf(MODULE); at >= 0; at = program.indexOf(MODULE, at + 1)) {
    const end = program.indexOf('"', at + 1);
    if (end - at < COMPILER_BYTES) continue;
    // The filler is valid base64, so the surrounding source remains valid JavaScript.
    program.fill('A', at + 1, end);
    blanked += end - at - 1;
  }
  return blanked;
}

// The format of pre-copied memory. The target keeps one sparse file per task, in which each page lies at its address,
// so a page that is sent again replaces its older contents. CRIU reads these files as the parent images of the dump.
import { PAGE_BYTES } from './page-ranges.ts';
import { type PageRun, pagemapImage, PRESENT } from './pagemap.ts';

/** The subdirectory in which CRIU looks for parent images. */
export const PARENT_DIRECTORY = 'parent';
/** The name of the stream entry that tells the target to drop all pre-copied memory. */
export const RESET_ENTRY = 'memory-reset';
/** The end of the address space with four-level page tables. Linux maps above it only on explicit request. */
export const ADDRESS_LIMIT = 2 ** 47;
/** CRIU computes with the page count of an entry as a signed 32-bit number. */
const RUN_PAGES = 2 ** 30;

/** Returns the name of the stream entry that holds a task's pages from this address on. */
export function pieceName(pid: number, address: number): string {
  return `memory-${pid}-${address.toString(16)}`;
}

/** Reverses {@link pieceName}. Returns undefined for other names, and for pieces that are not whole, valid pages. */
export function parsePiece(name: string, size: number): { readonly pid: number; readonly address: number } | undefined {
  const match = /^memory-([1-9]\d{0,6})-([0-9a-f]{1,12})$/.exec(name);
  if (match === null) return undefined;
  const address = Number.parseInt(match[2] as string, 16);
  const isValid = address % PAGE_BYTES === 0 && size % PAGE_BYTES === 0 && address + size <= ADDRESS_LIMIT;
  return isValid ? { pid: Number(match[1]), address } : undefined;
}

/**
 * Returns the parent pagemap for a task's sparse file, pages-PID.img. It lists the whole address space, which makes the
 * offset of each page equal to its address. CRIU reads only the pages that the dump refers to.
 */
export function parentPagemap(pid: number): Buffer {
  const runs: PageRun[] = [];
  for (let address = 0; address < ADDRESS_LIMIT; address += RUN_PAGES * PAGE_BYTES)
    runs.push({ address: BigInt(address), pages: RUN_PAGES, flags: PRESENT });
  return pagemapImage(pid, runs);
}

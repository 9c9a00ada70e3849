// Formats and writes entries of the kernel's sunrpc caches, which tell the NFS server who may access what.
import { writeFileSync } from 'node:fs';
import { PlumpError } from '../../base/errors.ts';

/** Export flags, from include/uapi/linux/nfsd/export.h. */
const EXPORT = {
  readOnly: 0x1,
  insecurePort: 0x2,
  rootSquash: 0x4,
  allSquash: 0x8,
  noHide: 0x200,
  noSubtreeCheck: 0x400,
  fsid: 0x2000,
  v4root: 0x1_0000,
} as const;
const NEVER_EXPIRES = 2_147_483_647;
const NOBODY = 65_534;

export interface ExportedDirectory {
  readonly path: string;
  /** 0 is the pseudo root. */
  readonly fsid: number;
  readonly uid: number;
  readonly gid: number;
  readonly readOnly: boolean;
  /**
   * If true, a file handle is valid only if the user can traverse every directory above the file. Without this check, a
   * forged handle can read other users' files.
   */
  readonly subtreeCheck: boolean;
}

/** An export to refuse. It has no path if it is no longer in the tree. */
export interface RefusedDirectory {
  readonly path: string | undefined;
  readonly fsid: number;
}

/** A line for the `channel` file of one cache. */
export interface CacheLine {
  readonly cache: 'auth.unix.ip' | 'nfsd.export' | 'nfsd.fh';
  readonly line: string;
  /** ENOENT is tolerated, because the directory may have been renamed. */
  readonly mayMiss?: true;
}

/** The member's name as an NFS authentication domain. */
export function domainOf(address: string): string {
  return `m${address.replaceAll(':', '.')}`;
}

/** Maps an address to its domain. */
export function addressLine(address: string): CacheLine {
  return { cache: 'auth.unix.ip', line: `nfsd ${address} ${NEVER_EXPIRES} ${domainOf(address)}` };
}

/** Exports the NFSv4 pseudo root, in which a client sees only the exports below it. */
export function pseudoRootLines(address: string, path: string): CacheLine[] {
  const flags =
    EXPORT.readOnly | EXPORT.insecurePort | EXPORT.allSquash | EXPORT.noSubtreeCheck | EXPORT.fsid | EXPORT.v4root;
  return lines(address, path, 0, `${NEVER_EXPIRES} ${flags} ${NOBODY} ${NOBODY} 0`);
}

/** Exports a directory to a member, with the rights that the listener's user namespace allows. */
export function allowLines(address: string, directory: ExportedDirectory): CacheLine[] {
  const flags =
    EXPORT.insecurePort |
    EXPORT.rootSquash |
    EXPORT.noHide |
    EXPORT.fsid |
    (directory.readOnly ? EXPORT.readOnly : 0) |
    (directory.subtreeCheck ? 0 : EXPORT.noSubtreeCheck);
  return lines(
    address,
    directory.path,
    directory.fsid,
    `${NEVER_EXPIRES} ${flags} ${directory.uid} ${directory.gid} ${directory.fsid}`,
  );
}

/** Withdraws an export from a member, whose open files become stale. */
export function refuseLines(address: string, { path, fsid }: RefusedDirectory): CacheLine[] {
  const domain = domainOf(address);
  const exported = (at: string) =>
    ({ cache: 'nfsd.export', line: `${domain} ${quote(at)} ${NEVER_EXPIRES}`, mayMiss: true }) as const;
  return [
    // This entry alone makes the handles stale.
    { cache: 'nfsd.fh', line: `${domain} 1 ${fsidText(fsid)} ${NEVER_EXPIRES}` },
    ...(path === undefined ? [] : [exported(path)]),
  ];
}

/**
 * Writes the entries, in order, to the caches of the calling thread's network namespace.
 * @throws PlumpError PLUMP_SYSTEM, naming the entry that the kernel refuses
 */
export function writeCaches(entries: readonly CacheLine[]): void {
  for (const { cache, line, mayMiss } of entries) {
    try {
      writeFileSync(`/proc/net/rpc/${cache}/channel`, `${line}\n`, 'latin1');
    } catch (cause) {
      if (mayMiss && (cause as NodeJS.ErrnoException).code === 'ENOENT') continue;
      throw new PlumpError('PLUMP_SYSTEM', `the NFS server refuses ${line} (${cache})`, { cause });
    }
  }
}

/** Flushes all exports in the calling thread's network namespace, so that their file systems are no longer busy. */
export function flushExports(): void {
  // Linux requires a timestamp, but ignores it and uses the current time.
  for (const cache of ['nfsd.fh', 'nfsd.export']) writeFileSync(`/proc/net/rpc/${cache}/flush`, '1\n');
}

function lines(address: string, path: string, fsid: number, terms: string): CacheLine[] {
  const domain = domainOf(address);
  return [
    { cache: 'nfsd.export', line: `${domain} ${quote(path)} ${terms}` },
    { cache: 'nfsd.fh', line: `${domain} 1 ${fsidText(fsid)} ${NEVER_EXPIRES} ${quote(path)}` },
  ];
}

/** Encodes an fsid as the kernel compares it: four bytes, little-endian. */
function fsidText(fsid: number): string {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(fsid);
  return String.raw`\x${bytes.toString('hex')}`;
}

/** Escapes whitespace and backslashes in a field as octal. */
function quote(field: string): string {
  return field.replace(/[\\\s]/g, (char) => `\\${char.charCodeAt(0).toString(8).padStart(3, '0')}`);
}

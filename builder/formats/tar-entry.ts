// Decodes a tar header into an entry of a root file system, and rejects whatever could not be reproduced exactly.
import type { Header } from 'tar-stream';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { printable } from '#runtime/common/base/printable.ts';

/** A tar entry that can be installed in a root file system. */
export interface TarEntry {
  /** Relative to `/`, without `.` or `..` components. */
  readonly path: string;
  readonly kind: 'file' | 'folder' | 'link' | 'hardlink';
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** Seconds since 1970. */
  readonly mtime: number;
  readonly size: number;
  /** The unchanged target of a symbolic link, or the normalised path of a hard link's file. */
  readonly target?: string;
}

type PaxRecords = Readonly<Record<string, string | undefined>>;

/** The supported type flags (POSIX pax, "ustar Interchange Format"). `D` is a directory in a GNU incremental archive. */
const KINDS: Readonly<Record<string, TarEntry['kind']>> = {
  '\0': 'file',
  '0': 'file',
  '7': 'file',
  '1': 'hardlink',
  '2': 'link',
  '5': 'folder',
  D: 'folder',
};
const VOLUME_LABEL = 'V';
const GNU_SPARSE = 'S';
/** Linux's NAME_MAX and PATH_MAX, without the terminating zero. */
const MAX_NAME_BYTES = 255;
const MAX_PATH_BYTES = 4095;

/**
 * Decodes one header. Returns undefined for a volume label, and for the archive's root directory, whose owner and mode
 * an add-on must not set.
 * @throws PlumpError PLUMP_PACKAGE naming `where` and the path, if the entry is unsafe or unsupported.
 */
export function decodeTarEntry(header: Header, typeFlag: string, where: string): TarEntry | undefined {
  if (typeFlag === VOLUME_LABEL) return undefined;
  // tar-stream passes on an unreadable size as null and then waits forever for the content.
  if (!Number.isSafeInteger(header.size)) throw reject(where, `${printable(header.name)} has no readable size`);
  const pax = (header.pax ?? {}) as PaxRecords;
  rejectUnsupported(header.name, typeFlag, pax, where);
  const path = normalisePath(header.name, where);
  const kind = kindOf(header, typeFlag, where);
  if (path === '') {
    if (kind === 'folder') return undefined;
    throw reject(where, `${printable(header.name)} has no name`);
  }
  const isLink = kind === 'link' || kind === 'hardlink';
  const target = kind === 'hardlink' ? normalisePath(header.linkname ?? '', where) : (header.linkname ?? '');
  if (isLink && target === '') throw reject(where, `the link ${printable(path)} has no target`);
  if (isLink) checkName(target, where);
  return {
    path,
    kind,
    mode: (header.mode ?? 0o644) & 0o7777,
    // An ID that does not fit into the header is stored in a pax record, which tar-stream does not apply.
    uid: validId(Number(pax['uid'] ?? header.uid)),
    gid: validId(Number(pax['gid'] ?? header.gid)),
    mtime: seconds(header.mtime),
    size: kind === 'file' ? header.size : 0,
    ...(isLink ? { target } : {}),
  };
}

function kindOf(header: Header, typeFlag: string, where: string): TarEntry['kind'] {
  const kind = KINDS[typeFlag];
  if (kind === undefined)
    throw reject(
      where,
      `${printable(header.name)} is a ${header.type ?? `tar entry of the unsupported type '${printable(typeFlag)}'`}`,
      'an add-on contains only files, directories and links; the kernel creates devices on the node',
    );
  // Old archives mark a directory only by a trailing slash.
  return kind === 'file' && header.name.endsWith('/') && header.size === 0 ? 'folder' : kind;
}

function rejectUnsupported(name: string, typeFlag: string, pax: PaxRecords, where: string): void {
  const has = (pattern: RegExp) => Object.keys(pax).some((key) => pattern.test(key));
  if (typeFlag === GNU_SPARSE || has(/^(GNU\.sparse\.|SUN\.holesdata)/))
    throw reject(
      where,
      `${printable(pax['GNU.sparse.name'] ?? name)} is stored as a sparse file, which is not supported`,
      'pack it again: GNU tar without -S, or bsdtar with --no-read-sparse',
    );
  if (has(/\.xattr\.security\.capability$/))
    throw reject(
      where,
      `${printable(name)} has file capabilities, which the image cannot store`,
      "remove them with 'setcap -r FILE'; if the program needs privileges, run it as root or make it setuid",
    );
  const acl = `${pax['SCHILY.acl.access'] ?? ''},${pax['SCHILY.acl.default'] ?? ''}`;
  if (/(user|group):[^:]/.test(acl) || has(/\.xattr\.system\.posix_acl_access$/))
    throw reject(
      where,
      `${printable(name)} has an access control list, which the image cannot store`,
      "remove it with 'setfacl -b FILE' and use the owner, group and mode instead",
    );
}

/**
 * Checks that a path or link target can be stored unchanged. Invalid UTF-8 has become U+FFFD at this point.
 * @throws PlumpError PLUMP_PACKAGE
 */
export function checkName(name: string, where: string): void {
  if (name.includes('\ufffd'))
    throw reject(
      where,
      `the name ${printable(name)} is not valid UTF-8`,
      'rename the file, for example with: convmv -f latin1 -t utf8 --notest -r DIRECTORY',
    );
  if (name.includes('\0')) throw reject(where, `${printable(name)} contains a zero byte`);
  if (
    Buffer.byteLength(name) > MAX_PATH_BYTES ||
    name.split('/').some((part) => Buffer.byteLength(part) > MAX_NAME_BYTES)
  )
    throw reject(
      where,
      `${printable(name)} is too long: Linux allows ${MAX_NAME_BYTES} bytes per name and ${MAX_PATH_BYTES} per path`,
    );
}

function normalisePath(name: string, where: string): string {
  if (name.startsWith('/'))
    throw reject(
      where,
      `${printable(name)} is an absolute path`,
      'pack it relative to /: tar -C DIRECTORY -czf NAME.tar.gz .',
    );
  checkName(name, where);
  const parts = name.split('/').filter((part) => part !== '' && part !== '.');
  if (parts.includes('..')) throw reject(where, `${printable(name)} climbs out of the root with ..`);
  return parts.join('/');
}

function validId(value: number): number {
  return Number.isInteger(value) && value >= 0 && value < 2 ** 32 - 1 ? value : 0;
}

function seconds(time: Date | undefined): number {
  const value = Math.floor((time?.getTime() ?? 0) / 1000);
  return Number.isFinite(value) && value >= 0 && value < 2 ** 32 ? value : 0;
}

function reject(where: string, message: string, hint?: string): PlumpError {
  return new PlumpError('PLUMP_PACKAGE', `${where}: ${message}`, hint === undefined ? {} : { hint });
}

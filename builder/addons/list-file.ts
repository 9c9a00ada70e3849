// Reads and edits `packages/list`, keeping everything that the user has written in it.
import { existsSync, mkdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { open, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { decodeText, utf16Encoding } from '#runtime/common/base/decode-text.ts';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { type ListEntry, parsePackageList, TARBALL } from '#runtime/common/model/image/package-list.ts';
import { type AddonRecord, readAddonRecord } from './addon-record.ts';

const MAX_LIST_BYTES = 1024 * 1024;

/** One add-on of the list. Only those that `package add` made have a record. */
export interface ListedAddon extends ListEntry {
  readonly name: string;
  readonly path: string;
  readonly record: AddonRecord | undefined;
}

/** A missing list has no add-ons. @throws PlumpError PLUMP_PACKAGE for an invalid list */
export async function readListedAddons(directory: string): Promise<ListedAddon[]> {
  const list = path.join(directory, 'list');
  const addons: ListedAddon[] = [];
  for (const entry of parsePackageList(decodeText(readBytes(list)), list)) {
    const file = path.join(directory, entry.file);
    const record = await readAddonRecord(file);
    addons.push({ ...entry, path: file, record, name: record?.name ?? entry.file.replace(TARBALL, '') });
  }
  return addons;
}

/** Removes the lines with these numbers and appends others. A power cut leaves either the old list or the new one. */
export async function editList(directory: string, remove: readonly number[], append: readonly string[]): Promise<void> {
  mkdirSync(directory, { recursive: true });
  const list = path.join(directory, 'list');
  const target = existsSync(list) ? realpathSync(list) : list;
  const mode = statSync(target, { throwIfNoEntry: false })?.mode ?? 0o644;
  const temporary = `${target}.new`;
  try {
    await writeFile(temporary, editedBytes(readBytes(list), remove, append), { mode, flush: true });
    await rename(temporary, target);
  } finally {
    await rm(temporary, { force: true });
  }
  await flushDirectory(path.dirname(target));
}

export async function flushDirectory(directory: string): Promise<void> {
  await using handle = await open(directory);
  await handle.sync();
}

/** The encoding, the byte order mark and the line ends stay as they are. Latin-1 passes any other bytes through. */
function editedBytes(bytes: Buffer, remove: readonly number[], append: readonly string[]): Buffer {
  const utf16 = utf16Encoding(bytes);
  const encoding = utf16 === undefined ? 'latin1' : 'utf16le';
  const swapped = (data: Buffer) =>
    utf16 === 'utf-16be' ? Buffer.from(data.subarray(0, data.length & ~1)).swap16() : data;
  const [, mark = '', text = ''] = /^(\ufeff|\xef\xbb\xbf)?(.*)$/s.exec(swapped(bytes).toString(encoding)) ?? [];
  const lineEnd = /\r\n?|\n/.exec(text)?.[0] ?? '\n';
  const lines = text.match(/[^\r\n]*(\r\n?|\n)|[^\r\n]+/g) ?? [];
  const kept = lines.filter((_, index) => !remove.includes(index + 1)).join('');
  const separator = append.length > 0 && /[^\r\n]$/.test(kept) ? lineEnd : '';
  return swapped(Buffer.from(mark + kept + separator + append.map((line) => line + lineEnd).join(''), encoding));
}

function readBytes(list: string): Buffer {
  const stats = statSync(list, { throwIfNoEntry: false });
  if (stats === undefined) return Buffer.alloc(0);
  if (stats.isFile() && stats.size <= MAX_LIST_BYTES) return readFileSync(list);
  throw new PlumpError(
    'PLUMP_PACKAGE',
    `${list} is ${stats.isFile() ? 'larger than the limit of 1 MiB' : 'not a file'}`,
  );
}

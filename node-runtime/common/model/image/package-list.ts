// Parses `packages/list`, which names the add-on tarballs of an image in installation order.
import { PlumpError } from '../../base/errors.ts';
import { printable } from '../../base/printable.ts';

/** One add-on of `packages/list`. */
export interface ListEntry {
  /** The path of the tarball, relative to the directory of the list. */
  readonly file: string;
  /** The expected SHA-256 of the file, in lower-case hexadecimal. */
  readonly sha256?: string;
  /** Whether it may replace paths that belong to another add-on or to the base system. */
  readonly replace: boolean;
  /** The line in the list, counted from 1. */
  readonly line: number;
}

/** The maximum number of tarballs in one list. */
const MAX_LIST_ENTRIES = 1000;
/** The usual extensions of tarballs. They help to split a line; the compression is detected from the content. */
export const TARBALL = /\.(tar(\.(gz|xz|zstd?|bz2|lz4|lzma|lz))?|tgz|txz|tzst|tbz2?|tlz)$/i;
/** PlumpOS 6.9 named the path on the running node. Both prefixes mean the directory of the list. */
const PREFIX = /^(\/cdrom\/packages\/|cdrom:\s*)/;

/**
 * Parses a list with one add-on per line. Blank lines and `#` comments are skipped.
 * @throws PlumpError PLUMP_PACKAGE naming `where` and the line.
 */
export function parsePackageList(text: string, where: string): ListEntry[] {
  const entries = new Map<string, ListEntry>();
  for (const [i, raw] of text.split(/\r\n?|\n/).entries()) {
    const content = raw.replace(/(^|\s)#.*$/s, '').trim();
    if (content === '') continue;
    const location = `${where}:${i + 1}`;
    if (entries.size === MAX_LIST_ENTRIES)
      throw listError(location, `the list has more than ${MAX_LIST_ENTRIES} tarballs`, 'combine some of them');
    const entry = parseLine(content, location, i + 1);
    const first = entries.get(entry.file);
    if (first) throw listError(location, `${entry.file} is already listed on line ${first.line}`);
    entries.set(entry.file, entry);
  }
  return [...entries.values()];
}

function parseLine(content: string, where: string, line: number): ListEntry {
  if (content.includes('\0') && !PREFIX.test(content))
    throw listError(
      where,
      'the line contains NUL bytes, as UTF-16 without a byte order mark does',
      'save the list as UTF-8',
    );
  const [name, options] = splitName(content.replace(PREFIX, ''));
  if (!PREFIX.test(content))
    throw listError(
      where,
      `'${printable(name)}' does not start with cdrom: or /cdrom/packages/`,
      TARBALL.test(name) && !/[/:]/.test(name)
        ? `write cdrom:${printable(name)}`
        : 'put the tarball next to the list and write cdrom:NAME.tar.gz',
    );
  const file = normaliseName(name, where);
  let sha256: string | undefined;
  let replace = false;
  for (const option of options) {
    if (option === 'replace' && !replace) replace = true;
    else if (/^sha256:[0-9a-f]{64}$/i.test(option) && sha256 === undefined) sha256 = option.slice(7).toLowerCase();
    else
      throw listError(
        where,
        `'${printable(option)}' is an invalid or repeated option`,
        "a line has one name, optionally followed by 'replace' and by 'sha256:' with 64 hexadecimal digits",
      );
  }
  return { file, replace, line, ...(sha256 === undefined ? {} : { sha256 }) };
}

/** A name may contain spaces. It ends at its closing quote, after a tarball extension, or before the first option. */
function splitName(text: string): [name: string, options: string[]] {
  const optionsFrom = (offset: number) => text.slice(offset).match(/\S+/g) ?? [];
  const quoted = /^(["'])(.*?)\1(?=\s|$)/.exec(text);
  if (quoted) return [quoted[2] ?? '', optionsFrom(quoted[0].length)];
  let end = 0;
  for (const { 0: word, index } of text.matchAll(/\S+/g)) {
    if (index > 0 && /^(replace$|sha256:)/i.test(word)) break;
    end = index + word.length;
    if (TARBALL.test(word)) break;
  }
  return [text.slice(0, end), optionsFrom(end)];
}

function normaliseName(name: string, where: string): string {
  const shown = `'${printable(name)}'`;
  const parts = name.split('/').filter((part) => part !== '' && part !== '.');
  if (/^~?\//.test(name) || parts.includes('..'))
    throw listError(
      where,
      `${shown} is outside the packages directory`,
      'copy or link the tarball next to the list, or use --packages DIR',
    );
  if (parts.length === 0) throw listError(where, 'the name of the tarball is missing');
  if (name.includes('\\'))
    throw listError(where, `${shown} contains a backslash`, 'use / between directories; spaces need no escape');
  if (name.includes('\ufffd')) throw listError(where, `${shown} is not valid UTF-8`, 'save the list as UTF-8');
  if (/\p{Cc}/u.test(name)) throw listError(where, `${shown} contains a control character`);
  return parts.join('/');
}

function listError(where: string, message: string, hint?: string): PlumpError {
  return new PlumpError('PLUMP_PACKAGE', `${where}: ${message}`, hint === undefined ? {} : { hint });
}

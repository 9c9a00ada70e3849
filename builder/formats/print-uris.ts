// Parses what apt prints about the files that it would download or failed to download.
import path from 'node:path';

/** A package file that apt would download. */
export interface DebReference {
  readonly name: string;
  readonly version: string;
  readonly architecture: string;
  /** The file's name in apt's archive directory. */
  readonly file: string;
  /** In bytes. */
  readonly size: number;
  /** The hash that apt checks, as `SHA256:` and hexadecimal digits. */
  readonly hash: string;
}

/** One file of a source package. */
export interface SourceFile {
  readonly file: string;
  /** In bytes. */
  readonly size: number;
  /** `SHA256:` and hexadecimal digits. */
  readonly hash: string;
}

/** Parses the output of `apt-get source --print-uris`. Other lines are skipped. */
export function parseSourceUris(text: string): SourceFile[] {
  return text.split('\n').flatMap((line) => {
    const [, file = '', size = '', hash = ''] = /^'[^']*' ([^\s/]+) (\d+) (\S+)$/.exec(line.trim()) ?? [];
    return file === '' ? [] : [{ file, size: Number(size), hash }];
  });
}

/** A file that apt could not download. */
export interface FailedFetch {
  readonly file: string;
  /** The server's response, or another reason that apt gave. */
  readonly answer: string;
  /** Whether the server responded that the file is not available. */
  readonly gone: boolean;
}

/** Parses apt's `Failed to fetch URI  REASON [IP: …]` errors. Other lines are skipped. */
export function parseFailedFetches(lines: readonly string[]): FailedFetch[] {
  return lines.flatMap((line) => {
    const [, uri, reason = ''] = /Failed to fetch (\S+:\S+)\s+(.*?) *(\[IP: [^\]]*\])?$/.exec(line) ?? [];
    if (uri === undefined) return [];
    const answer = reason.replace(/\s+/g, ' ');
    return [{ file: decodeURIComponent(path.posix.basename(uri)), answer, gone: /^(403|404|410) /.test(answer) }];
  });
}

/** Parses the `'URI' FILE SIZE KIND:HASH` lines of `apt-get --print-uris` and sorts the packages by name. */
export function parsePrintUris(text: string): DebReference[] {
  const found = text.split('\n').flatMap((line) => {
    const match = /^'[^']*' (\S+)_(\S+)_([a-z0-9]+)\.deb (\d+) (\S*)$/.exec(line.trim());
    if (!match) return [];
    const [, name = '', version = '', architecture = '', size = '', hash = ''] = match;
    const file = `${name}_${version}_${architecture}.deb`;
    return [{ name, version: decodeURIComponent(version), architecture, file, size: Number(size), hash }];
  });
  return found.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

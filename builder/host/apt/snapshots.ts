// Debian's snapshot service, which has the archive as it was at any time.
import type { AptSource } from '../../formats/apt-sources.ts';

/** Stands for the time at which the package lists are fetched. A fixed URL could be answered from a cache for days. */
const NOW = '{now}';
/** The service answers with the last state before the time in the URL. Signatures protect it, as they do any mirror. */
export const CURRENT_SNAPSHOT = `http://snapshot.debian.org/archive/debian/${NOW}`;

const DATED = /\/(\d{8}(T\d{6}Z)?)\/?$/;
/** The last part of the URL of a mirror or a snapshot. */
const ARCHIVE_NAME = /\/debian(\/(\d{8}(T\d{6}Z)?|\{now\}))?\/?$/;

/** Returns where the security archive is on a mirror or a snapshot service: beside the main archive. */
export function securityBeside(archive: string): string | undefined {
  return ARCHIVE_NAME.test(archive) ? archive.replace(ARCHIVE_NAME, '/debian-security$1') : undefined;
}

/**
 * An index expires so that nobody can withhold security updates. The check is off only for a past date that the user
 * has named. For the current snapshot it is on, whatever the machine's apt configuration says.
 */
export function expiryFields(uri: string, now: Date = new Date()): AptSource['fields'] {
  if (uri.includes(NOW)) return { 'Check-Date': 'yes', 'Check-Valid-Until': 'yes' };
  const date = DATED.exec(uri)?.[1];
  return date !== undefined && date <= timestamp(now) ? { 'Check-Valid-Until': 'no' } : {};
}

function isCurrentSnapshot({ uri }: AptSource): boolean {
  return uri.includes(NOW);
}

/** Returns the sources with the URLs that can be fetched at this time. */
export function sourcesAt(sources: readonly AptSource[], now: Date): AptSource[] {
  return sources.map((source) => ({ ...source, uri: source.uri.replace(NOW, timestamp(now)) }));
}

/** Returns the end of a notice about a download from these sources. */
export function slowSourceRemark(sources: readonly AptSource[]): string {
  return sources.some(isCurrentSnapshot)
    ? " from Debian's snapshot service; a mirror is faster (--mirror URL or PLUMPOS_MIRROR)"
    : '';
}

function timestamp(date: Date): string {
  return date.toISOString().replace(/[-:]|\.\d+/g, '');
}

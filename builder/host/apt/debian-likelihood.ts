// Tells Debian's archive from vendors' archives, which often use the same suite names and also end in /debian.
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { AptSource } from '../../formats/apt-sources.ts';

/** Cloud images name a list of mirrors, such as mirror+file:/etc/apt/mirrors/debian.list. */
const DEBIAN_ADDRESS = /\/debian(-security)?(\.list)?\/?$/;
const CODENAME = /^(bullseye|bookworm|trixie|forky|sid)\b/;

/**
 * Returns the source that is most likely Debian's archive, or undefined if all of them are vendors'.
 * @param root the root of the machine whose downloaded Release files are consulted
 */
export function likeliestDebian(sources: readonly AptSource[], root: string): AptSource | undefined {
  const rated = sources.map((source) => ({ source, score: scoreOf(source, root) }));
  return rated.filter(({ score }) => score > 0).toSorted((a, b) => b.score - a.score)[0]?.source;
}

function scoreOf(source: AptSource, root: string): number {
  const origin = originOf(source, root);
  const key = source.fields['Signed-By'];
  if (origin === 'Debian' || key?.includes('debian-archive-') === true) return 5;
  // A company's own copy of Debian may have another origin and key. Unlike a vendor, it has the companion suites.
  if (source.suites.some((suite) => /-(updates|security)$/.test(suite))) return key === undefined ? 4 : 3;
  if (origin !== undefined || key !== undefined) return 0;
  if (DEBIAN_ADDRESS.test(source.uri)) return 2;
  return source.suites.some((suite) => CODENAME.test(suite)) ? 1 : 0;
}

/** The Origin field of the Release file that the machine's apt has downloaded. Undefined if there is no such file. */
function originOf({ uri, suites }: AptSource, root: string): string | undefined {
  const files = suites.flatMap((suite) =>
    ['InRelease', 'Release'].map((name) =>
      path.join(root, 'var/lib/apt/lists', listName(`${uri.replace(/\/$/, '')}/dists/${suite}/${name}`)),
    ),
  );
  const file = files.find((candidate) => existsSync(candidate));
  return file === undefined ? undefined : (/^Origin: *(.*)$/m.exec(readFileSync(file, 'utf8'))?.[1] ?? '');
}

/** apt names a downloaded file after its URI, without the scheme and the credentials. */
function listName(uri: string): string {
  return uri
    .replace(/^[^:]+:(\/\/([^/]*@)?)?/, '')
    .replace(/[\\|{}[\]<>"^~_=!@#$%&*]/g, (character) => `%${character.charCodeAt(0).toString(16)}`)
    .replaceAll('/', '_');
}

// Derives the apt sources of the image from the options and the host's apt configuration. It also runs on Node.js 18.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { type AptSource, parseDeb822, parseOneLine } from '../../formats/apt-sources.ts';
import { printable } from '#runtime/common/base/printable.ts';
import { debianKeys } from './debian-keyring.ts';
import { likeliestDebian } from './debian-likelihood.ts';
import { CURRENT_SNAPSHOT, expiryFields, securityBeside } from './snapshots.ts';

/** Where the image's packages come from. Missing values are taken from the host's apt configuration. */
export interface SourceOptions {
  /** Codename, e.g. bookworm. */
  readonly suite: string;
  /** The archive's URL, optionally followed by a comma and that of the security archive. */
  readonly mirror?: string | undefined;
  readonly keyring?: string | undefined;
}

const DEBIAN_SUITES =
  /^(bullseye|bookworm|trixie|forky|oldoldstable|oldstable|stable|testing|sid|unstable)(-updates|-security|-backports|\/updates)?$/;
const CODENAMES = new Map(Object.entries({ 11: 'bullseye', 12: 'bookworm', 13: 'trixie', 14: 'forky' }));
const SECURITY_PAGE = 'https://www.debian.org/security/';

/**
 * Returns the Debian sources for a suite: the main archive with its updates, and the security archive if there is one.
 * Without a mirror they are the host's, or else the current state of Debian's snapshot service.
 * @throws PlumpError PLUMP_CONFIG for an invalid mirror.
 */
export function debianSources({ suite, mirror, keyring }: SourceOptions, root = '/'): readonly AptSource[] {
  const source = (uri: string, suites: readonly string[], fields: AptSource['fields'] = {}): AptSource => ({
    uri,
    suites,
    components: ['main'],
    fields: {
      ...expiryFields(uri),
      ...fields,
      'Signed-By': keyring === undefined ? debianKeys(root, undefined, fields['Signed-By']) : path.resolve(keyring),
    },
  });
  if (mirror !== undefined) {
    const { archive, security, isSecurityGiven } = parseMirror(mirror);
    // A private mirror may have only the main suite.
    return [
      source(archive, [suite]),
      { ...source(archive, [`${suite}-updates`]), optional: true },
      ...(security === undefined ? [] : [{ ...source(security, [`${suite}-security`]), optional: !isSecurityGiven }]),
    ];
  }
  const host = readHost(root).filter(
    ({ suites, components }) => suites.some((name) => DEBIAN_SUITES.test(name)) && components.includes('main'),
  );
  const archive = likeliestDebian(
    host.filter(({ suites }) => !suites.every(isSecurity)),
    root,
  );
  const security = likeliestDebian(
    host.filter(({ suites }) => suites.some(isSecurity)),
    root,
  );
  if (!archive)
    return debianSources({ suite, keyring, mirror: `${CURRENT_SNAPSHOT},${securityBeside(CURRENT_SNAPSHOT)}` }, root);
  const main = source(archive.uri, [suite, `${suite}-updates`], archive.fields);
  return security ? [main, source(security.uri, [`${suite}-security`], security.fields)] : [main];
}

/** Returns the sources of a suite together with its backports, which a private mirror may lack. */
export function sourcesWithBackports(options: SourceOptions): readonly AptSource[] {
  const sources = debianSources(options);
  const suites = [`${options.suite}-backports`];
  return [...sources, ...sources.slice(0, 1).map((archive) => ({ ...archive, suites, optional: true }))];
}

/** Returns the suite of a backport. Its version names the Debian release, as in 7.3.8-1~bpo13+1. */
export function backportsSuiteOf(version: string): string | undefined {
  const codename = CODENAMES.get(/~bpo(\d+)\+/.exec(version)?.[1] ?? '');
  return codename && `${codename}-backports`;
}

/** Parses `URL[,URL]`. Without the second, it expects the security archive where mirrors have it: beside debian/. */
function parseMirror(mirror: string): { archive: string; security: string | undefined; isSecurityGiven: boolean } {
  const urls = mirror.split(',').map((url) => url.trim());
  const [archive = '', security] = urls;
  if (urls.length > 2 || !urls.every((url) => /^[a-z][a-z0-9+.-]*:\S+$/i.test(url)))
    throw new PlumpError(
      'PLUMP_CONFIG',
      `the mirror '${printable(mirror)}' is not one URL, or two with a comma between`,
      {
        hint: 'an example is http://mirror.example/debian,http://mirror.example/debian-security',
      },
    );
  return { archive, security: security ?? securityBeside(archive), isSecurityGiven: security !== undefined };
}

/** The warning for an image whose package lists include no security archive. */
export function noSecurityWarning(suite: string, mirror: string | undefined): string {
  const fix =
    mirror === undefined
      ? "add it to this machine's apt sources"
      : 'add its URL to --mirror or PLUMPOS_MIRROR, after a comma';
  return `this image lacks Debian's security updates: no archive with ${suite}-security was found. ${SECURITY_PAGE} names one; ${fix}`;
}

/** Returns the sources for commands without such options, from PLUMPOS_SUITE, PLUMPOS_MIRROR and PLUMPOS_KEYRING. */
export function environmentSources(
  env: Readonly<Record<string, string | undefined>>,
  suite: string,
): readonly AptSource[] {
  const { PLUMPOS_SUITE, PLUMPOS_MIRROR, PLUMPOS_KEYRING } = env;
  return debianSources({
    suite: PLUMPOS_SUITE || suite,
    mirror: PLUMPOS_MIRROR || undefined,
    keyring: PLUMPOS_KEYRING || undefined,
  });
}

function isSecurity(suite: string): boolean {
  return /(-security|\/updates)$/.test(suite);
}

function readHost(root: string): AptSource[] {
  const directory = path.join(root, 'etc/apt/sources.list.d');
  const parts = existsSync(directory) ? readdirSync(directory).toSorted() : [];
  const read = (file: string) => (existsSync(file) ? readFileSync(file, 'utf8') : '');
  const readParts = (suffix: string) =>
    parts
      .filter((name) => name.endsWith(suffix) && !name.startsWith('.'))
      .map((name) => read(path.join(directory, name)));
  return [
    ...readParts('.sources').flatMap(parseDeb822),
    ...[read(path.join(root, 'etc/apt/sources.list')), ...readParts('.list')].flatMap(parseOneLine),
  ];
}

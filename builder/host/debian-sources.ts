// Derives the apt sources of the image from the options and the host's apt configuration.
import { existsSync, globSync, readFileSync } from 'node:fs';
import { PlumpError } from '#runtime/base/errors.ts';
import { type AptSource, parseDeb822, parseOneLine } from '../formats/apt-sources.ts';
import { likeliestDebian } from './debian-likelihood.ts';

/** Where the image's packages come from. Missing values are taken from the host's apt configuration. */
export interface SourceOptions {
  /** Codename, e.g. bookworm. */
  readonly suite: string;
  readonly mirror?: string | undefined;
  readonly keyring?: string | undefined;
}

const DEBIAN_SUITES =
  /^(bullseye|bookworm|trixie|forky|oldoldstable|oldstable|stable|testing|sid|unstable)(-updates|-security|-backports|\/updates)?$/;
const DEBIAN_KEYRINGS = [
  '/usr/share/keyrings/debian-archive-keyring.gpg',
  '/usr/share/keyrings/debian-archive-keyring.pgp',
];

/**
 * Returns the host's Debian sources, rewritten for the given suite: the main archive with its updates, and the
 * security archive if the host has one.
 * @throws PlumpError PLUMP_CONFIG if the host has no Debian archive.
 */
export function debianSources(options: SourceOptions, root = '/'): readonly AptSource[] {
  const signed = options.keyring === undefined ? {} : { 'Signed-By': options.keyring };
  if (options.mirror !== undefined)
    return [
      { uri: options.mirror, suites: [options.suite], components: ['main'], fields: { ...keyringOf({}), ...signed } },
    ];
  const host = readHost(root).filter(
    (source) => source.suites.some((suite) => DEBIAN_SUITES.test(suite)) && source.components.includes('main'),
  );
  const withSuites = (source: AptSource, suites: readonly string[]): AptSource => ({
    uri: source.uri,
    suites,
    components: ['main'],
    fields: { ...keyringOf(source.fields), ...source.fields, ...signed },
  });
  const archive = likeliestDebian(
    host.filter((source) => source.suites.some((suite) => !isSecurity(suite))),
    root,
  );
  const security = likeliestDebian(
    host.filter((source) => source.suites.some(isSecurity)),
    root,
  );
  if (!archive)
    throw new PlumpError('PLUMP_CONFIG', 'the apt configuration of this machine names no Debian archive', {
      hint:
        'set PLUMPOS_MIRROR=URL [PLUMPOS_KEYRING=FILE] for all commands, ' +
        'or build with --mirror URL [--keyring FILE]',
    });
  const sources = [withSuites(archive, [options.suite, `${options.suite}-updates`])];
  return security ? [...sources, withSuites(security, [`${options.suite}-security`])] : sources;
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

/** A source without a key of its own is verified with Debian's keyring, if the host has it. */
function keyringOf(fields: Readonly<Record<string, string>>): Record<string, string> {
  const keyring = DEBIAN_KEYRINGS.find((file) => existsSync(file));
  return fields['Signed-By'] !== undefined || keyring === undefined ? {} : { 'Signed-By': keyring };
}

function readHost(root: string): AptSource[] {
  const read = (pattern: string) =>
    globSync(pattern, { cwd: root })
      .toSorted()
      .map((file) => readFileSync(`${root}/${file}`, 'utf8'));
  return [
    ...read('etc/apt/sources.list.d/*.sources').flatMap(parseDeb822),
    ...read('etc/apt/sources.list').flatMap(parseOneLine),
    ...read('etc/apt/sources.list.d/*.list').flatMap(parseOneLine),
  ];
}

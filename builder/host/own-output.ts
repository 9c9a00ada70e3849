// Prevents a build from overwriting files in the output directory that no build created.
import { existsSync, globSync, readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { PlumpError } from '#runtime/base/errors.ts';

/** The file that lists the other files that a build wrote to the output directory, in the format of sha256sum. */
export const CHECKSUM_FILE = 'SHA256SUMS';
/** The prefix of staging directories. One that a killed build left behind still contains the new checksum file. */
export const STAGING_PREFIX = '.new-';
/** The file in sources/ that lists the source packages and the binary packages built from each. */
export const SOURCE_LIST = 'list';

const DIRECTORIES = ['pxe'];
const FILES = ['plumpos.iso', 'head.tar.zst', 'manifest.json', 'sbom.spdx.json', CHECKSUM_FILE, 'build.log'];
const SOURCE_LINE = /^\S+ \S+ {2}\(.+\)/;

/**
 * Rejects an output directory in which the build would overwrite a file that no build created.
 * @param sources whether the build also writes `sources/`.
 * @throws PlumpError PLUMP_INPUT naming the first such file.
 */
export function checkOutputDirectory(out: string, sources: boolean): void {
  const known = ownNames(out);
  const foreign = [
    ...FILES.filter((name) => existsSync(path.join(out, name)) && !(known.has(name) && isFile(path.join(out, name)))),
    ...DIRECTORIES.flatMap((name) => foreignBelow(out, name, known)),
    ...(sources && !isOwnSourcesDirectory(path.join(out, 'sources')) ? ['sources'] : []),
  ];
  if (foreign[0] === undefined) return;
  throw new PlumpError(
    'PLUMP_INPUT',
    `${path.join(out, foreign[0])} was not made by a build and would be overwritten`,
    {
      hint: 'move it away, or choose another directory with --out DIR',
    },
  );
}

/** Returns the names that earlier builds wrote. A checksum file without plumpos.iso belongs to another program. */
function ownNames(out: string): ReadonlySet<string> {
  const names = globSync([CHECKSUM_FILE, `${STAGING_PREFIX}*/${CHECKSUM_FILE}`], { cwd: out }).flatMap((checksumFile) =>
    namesIn(path.join(out, checksumFile)),
  );
  return new Set(names.includes('plumpos.iso') ? [...names, CHECKSUM_FILE, 'build.log'] : []);
}

function namesIn(checksumFile: string): string[] {
  if (!isFile(checksumFile)) return [];
  return readFileSync(checksumFile, 'utf8')
    .split('\n')
    .map((line) => line.slice(line.indexOf('  ') + 2));
}

function foreignBelow(out: string, directory: string, known: ReadonlySet<string>): string[] {
  const absolute = path.join(out, directory);
  if (!existsSync(absolute)) return [];
  if (!statSync(absolute).isDirectory()) return [directory];
  return readdirSync(absolute, { recursive: true, withFileTypes: true })
    .filter((entry) => !entry.isDirectory())
    .map((entry) => path.relative(out, path.join(entry.parentPath, entry.name)))
    .filter((name) => !known.has(name));
}

function isOwnSourcesDirectory(directory: string): boolean {
  if (!existsSync(directory)) return true;
  const list = path.join(directory, SOURCE_LIST);
  return isFile(list) && SOURCE_LINE.test(readFileSync(list, 'utf8'));
}

function isFile(file: string): boolean {
  return statSync(file, { throwIfNoEntry: false })?.isFile() === true;
}

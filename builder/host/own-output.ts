// Prevents a build from overwriting files in the output directory that no build created.
import { existsSync, globSync, readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { type Arch, HEAD_OUTPUTS, OUTPUTS, type OutputNames } from '../plan/arch.ts';

/** The prefix of staging directories. One that a killed build left behind still contains the new checksum file. */
export const STAGING_PREFIX = '.new-';
/** The file in sources/ that lists the source packages and the binary packages built from each. */
export const SOURCE_LIST = 'list';

const SOURCE_LINE = /^\S+ \S+ {2}\(.+\)/;

/**
 * Rejects an output directory in which the build would overwrite a file that no build created.
 * @param sources whether the build also writes `sources/`.
 * @throws PlumpError PLUMP_INPUT naming the first such file.
 */
export function checkOutputDirectory(out: string, sources: boolean, arch: Arch = 'amd64'): void {
  const names = OUTPUTS[arch];
  const known = ownNames(out, names);
  const files = [
    names.iso,
    ...(arch === 'amd64' ? HEAD_OUTPUTS : []),
    names.manifest,
    names.sbom,
    names.checksums,
    names.log,
  ];
  // A 64-bit build keeps the TFTP root of the 32-bit image.
  const isReplaced = (name: string) => arch === 'i586' || !name.startsWith(`${OUTPUTS.i586.pxe}/`);
  const foreign = [
    ...files.filter((name) => existsSync(path.join(out, name)) && !(known.has(name) && isFile(path.join(out, name)))),
    ...foreignBelow(out, names.pxe, known).filter(isReplaced),
    ...(sources && !isOwnSourcesDirectory(path.join(out, names.sources)) ? [names.sources] : []),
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

/** Returns the names that earlier builds wrote. A checksum file without the ISO belongs to another program. */
function ownNames(out: string, { iso, checksums, log }: OutputNames): ReadonlySet<string> {
  const names = globSync([checksums, `${STAGING_PREFIX}*/${checksums}`], { cwd: out }).flatMap((checksumFile) =>
    namesIn(path.join(out, checksumFile)),
  );
  return new Set(names.includes(iso) ? [...names, checksums, log] : []);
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

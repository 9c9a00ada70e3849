// Reads rootfs/packages.json, the list of Debian packages in the image, and adapts it to a Debian suite.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';

/** The Debian packages of the image, as rootfs/packages.json lists them. */
export interface ImagePackages {
  readonly suite: string;
  /** The SOURCE_DATE_EPOCH of all outputs, in seconds since 1970. It is raised for each release. */
  readonly epoch: number;
  /** For each package, maps its files to their paths in the root file system. */
  readonly programs: Readonly<Record<string, Readonly<Record<string, string>>>>;
  /** Packages that supply libraries. Only those that the programs need are included. */
  readonly libraries: readonly string[];
  /** Packages that supply only licence texts. */
  readonly licences: readonly string[];
}

/** How another suite differs from the default one. */
interface SuiteDifferences {
  /** Replaces the file lists of these packages. */
  readonly programs?: ImagePackages['programs'];
  /** Maps a library or licence package to its name in this suite, or to null if the suite does not need it. */
  readonly names?: Readonly<Record<string, string | null>>;
}

interface PackagesFile extends ImagePackages {
  readonly otherSuites: Readonly<Record<string, SuiteDifferences>>;
}

/**
 * Returns the packages for `suite`, or for the file's default suite. A suite that has no entry in `otherSuites` gets
 * the default suite's package names.
 * @throws PlumpError PLUMP_CONFIG
 */
export function readImagePackages(rootfs: string, suite?: string): ImagePackages {
  const defaults = readPackagesFile(rootfs);
  const selected = suite ?? defaults.suite;
  const { programs = {}, names = {} } = defaults.otherSuites[selected] ?? {};
  const rename = (packages: readonly string[]): string[] =>
    packages.filter((name) => names[name] !== null).map((name) => names[name] ?? name);
  return {
    suite: selected,
    epoch: defaults.epoch,
    programs: { ...defaults.programs, ...programs },
    libraries: rename(defaults.libraries),
    licences: rename(defaults.licences),
  };
}

function readPackagesFile(rootfs: string): PackagesFile {
  const file = path.join(rootfs, 'packages.json');
  let data: Partial<PackagesFile>;
  try {
    data = JSON.parse(readFileSync(file, 'utf8')) as Partial<PackagesFile>;
  } catch (cause) {
    throw new PlumpError('PLUMP_CONFIG', `${file}: ${(cause as Error).message}`, { cause });
  }
  const { suite, epoch, programs, libraries, licences, otherSuites = {} } = data;
  if (
    typeof suite !== 'string' ||
    typeof epoch !== 'number' ||
    typeof programs !== 'object' ||
    !Array.isArray(libraries) ||
    !Array.isArray(licences)
  )
    throw new PlumpError('PLUMP_CONFIG', `${file} must contain suite, epoch, programs, libraries and licences`);
  return { suite, epoch, programs, libraries, licences, otherSuites };
}

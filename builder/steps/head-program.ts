// Fetches a Debian program that only heads get, with its libraries and licences.
import { existsSync, lstatSync, readlinkSync } from 'node:fs';
import path from 'node:path';
import { PlumpError } from '#runtime/base/errors.ts';
import type { AptRoot } from '../host/apt-root.ts';
import { type SelectedLibrary, selectLibraries } from './select-libraries.ts';
import { type UnpackedPackage, unpackPackages } from './unpack-packages.ts';

/** The program with everything that it needs to run on any head. */
export interface HeadProgram {
  readonly program: string;
  /** The loader is among them. */
  readonly libraries: readonly SelectedLibrary[];
  /** The packages that the program and the libraries come from. */
  readonly packages: readonly UnpackedPackage[];
  /** The copyright file of each package, by package name. */
  readonly copyrights: ReadonlyMap<string, string>;
}

/** apt resolves the dependencies, because the names of library packages differ between suites. */
export async function unpackHeadProgram(
  cache: string,
  apt: AptRoot,
  owner: string,
  name: string,
): Promise<HeadProgram> {
  const all = await unpackPackages(cache, apt, await apt.closure([owner]));
  const program = findFile(all, `usr/sbin/${name}`) ?? findFile(all, `usr/bin/${name}`);
  if (program === undefined) throw new PlumpError('PLUMP_PACKAGE', `the package ${owner} contains no program ${name}`);
  const libraries = await selectLibraries([program], all);
  const packages = all.filter((pkg) => pkg.name === owner || libraries.some((library) => library.owner === pkg.name));
  const copyrights = packages.flatMap((pkg) => {
    const file = findCopyright(pkg.name, all);
    return file === undefined ? [] : [[pkg.name, file] as const];
  });
  return { program, libraries, packages, copyrights: new Map(copyrights) };
}

/** A package's documentation directory may be a link to that of another package. */
function findCopyright(name: string, packages: readonly UnpackedPackage[]): string | undefined {
  const directory = path.join(packages.find((pkg) => pkg.name === name)?.folder ?? '', 'usr/share/doc', name);
  const isLink = lstatSync(directory, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  return findFile(packages, `usr/share/doc/${isLink ? readlinkSync(directory) : name}/copyright`);
}

function findFile(packages: readonly UnpackedPackage[], file: string): string | undefined {
  return packages.map(({ folder }) => path.join(folder, file)).find((candidate) => existsSync(candidate));
}

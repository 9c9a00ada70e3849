// Fetches a Debian program with its own libraries and licences, and makes it independent of a machine's libraries.
import { existsSync, lstatSync, readlinkSync } from 'node:fs';
import { copyFile, mkdir } from 'node:fs/promises';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import type { AptRoot } from '../../host/apt/apt-root.ts';
import type { Tools } from '../../host/tool-tree.ts';
import { type SelectedLibrary, selectLibraries } from '../select-libraries.ts';
import { type UnpackedPackage, unpackPackages } from '../unpack-packages.ts';

/** Where `plumpos join` installs a head's tree. Its programs refer to their loader and libraries by this path. */
export const INSTALL_DIRECTORY = '/usr/lib/plumpos';

/** The other dependencies serve to install a package. GCC's libraries have their licence in gcc-N-base. */
const MAY_HAVE_LIBRARIES = /^(lib|zlib|gcc-\d+-base$)/;

/** The program with everything that it needs to run on any member. */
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
  const wanted = (await apt.closure([owner])).filter((deb) => deb.name === owner || MAY_HAVE_LIBRARIES.test(deb.name));
  const all = await unpackPackages(cache, apt, wanted);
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

/** Copies a program and points it at the tree's loader and libraries. DT_RPATH also covers indirect dependencies. */
export async function relocated(tools: Tools, file: string, work: string, libraries: string): Promise<string> {
  const copy = path.join(work, path.basename(file));
  await mkdir(work, { recursive: true });
  await copyFile(file, copy);
  // Keep these as two calls in this order. Otherwise patchelf 0.18 writes program headers with which Node.js crashes.
  await tools.run('patchelf', ['--force-rpath', '--set-rpath', libraries, copy]);
  await tools.run('patchelf', ['--set-interpreter', `${libraries}/ld-linux-x86-64.so.2`, copy]);
  return copy;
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

// Determines the shared libraries that the programs of the image need.
import { existsSync, globSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { readElfNeeds } from '../formats/elf-needed.ts';
import type { UnpackedPackage } from './unpack-packages.ts';

export interface SelectedLibrary {
  readonly soname: string;
  /** The library's path in the unpacked package. */
  readonly file: string;
  readonly owner: string;
}

/** Matches the libraries in the loader's default search path. */
const LIBRARY_GLOB = '{lib,usr/lib}/x86_64-linux-gnu/*.so*';

/**
 * Finds the direct and indirect dependencies of `programs` in the given packages.
 * @param extra sonames to include although no program needs them, if a package has them
 * @throws PlumpError PLUMP_PACKAGE naming the program and the library, if no package has it.
 */
export async function selectLibraries(
  programs: readonly string[],
  packages: readonly UnpackedPackage[],
  extra: readonly string[] = [],
): Promise<SelectedLibrary[]> {
  const offered = offeredBy(packages);
  const selected = new Map([...offered].filter(([soname]) => extra.includes(soname)));
  const queue = [...programs, ...[...selected.values()].map(({ file }) => file)];
  for (let file = queue.pop(); file !== undefined; file = queue.pop()) {
    const needs = readElfNeeds(await readFile(file));
    for (const soname of needs?.needed ?? []) {
      if (selected.has(soname)) continue;
      const found = offered.get(soname);
      if (!found)
        throw new PlumpError(
          'PLUMP_PACKAGE',
          `${path.basename(file)} needs ${soname}, which no package of the image has`,
          {
            hint: 'add the package that has it to "libraries" in rootfs/packages.json',
          },
        );
      selected.set(soname, found);
      queue.push(found.file);
    }
  }
  return [...selected.values()].toSorted((a, b) => (a.soname < b.soname ? -1 : 1));
}

function offeredBy(packages: readonly UnpackedPackage[]): Map<string, SelectedLibrary> {
  const offered = new Map<string, SelectedLibrary>();
  for (const { name, folder } of packages) {
    for (const found of globSync(LIBRARY_GLOB, { cwd: folder })) {
      const file = path.join(folder, found);
      // Skip links whose target is in another package, because they dangle here.
      if (existsSync(file)) offered.set(path.basename(found), { soname: path.basename(found), file, owner: name });
    }
  }
  return offered;
}

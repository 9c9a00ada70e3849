// Locates the parts of GCC in a tool tree. Their paths depend on the GCC version, which depends on the Debian suite.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import type { Tools } from './tool-tree.ts';

/** The GCC of a tool tree. Paths are relative to the tree. */
export interface Gcc {
  /** The package that contains libgcc.a and the compiler's headers. */
  readonly libraryPackage: string;
  /** The directory that contains libgcc.a, the start files and `include`. */
  readonly directory: string;
  readonly cc1: string;
}

/** @throws PlumpError PLUMP_TOOL if the tree has no GCC. */
export function findGcc(tools: Tools): Gcc {
  const libraryPackage = tools.packages.find(({ name }) => /^libgcc-\d+-dev$/.test(name))?.name;
  if (libraryPackage === undefined) throw new PlumpError('PLUMP_TOOL', `the tool tree ${tools.root} has no GCC`);
  const versioned = `gcc/x86_64-linux-gnu/${libraryPackage.split('-')[1]}`;
  const directory = `usr/lib/${versioned}`;
  // Debian moved cc1 to /usr/libexec with GCC 13.
  const cc1 = `usr/libexec/${versioned}/cc1`;
  return { libraryPackage, directory, cc1: existsSync(path.join(tools.root, cc1)) ? cc1 : `${directory}/cc1` };
}

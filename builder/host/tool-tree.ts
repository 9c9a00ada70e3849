// Unpacks tools from Debian packages into the cache and runs them from there, without installing anything.
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { hash } from 'node:crypto';
import path from 'node:path';
import type { Options } from 'execa';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { lock } from '../cache/lock.ts';
import { touch } from '../cache/touch.ts';
import type { DebReference } from '../formats/print-uris.ts';
import { withCurrentPackages } from './apt/moving-archive.ts';
import { run, toolEnvironment } from './exec.ts';
import { TOOL_SETS, type ToolSet } from './tool-sets.ts';
import { unpackDebs } from './apt/unpack-deb.ts';

/** The part of `AptRoot` from which a tree gets its packages. */
export interface PackageSource {
  readonly fresh: boolean;
  notice(text: string): void;
  exact(packages: readonly string[]): Promise<DebReference[]>;
  closure(packages: readonly string[]): Promise<DebReference[]>;
  fetch(wanted: readonly DebReference[]): Promise<string[]>;
}

/** The dynamic loader, and the arguments with which it starts a tool. */
export interface ToolCommand {
  readonly file: string;
  readonly args: readonly string[];
}

/** A tree of unpacked packages. Its programs run with the tree's own loader and libraries. */
export class Tools {
  readonly root: string;
  /** The packages in the tree. */
  readonly packages: readonly DebReference[];
  /** Whether the tree was unpacked by this run, rather than found in the cache. */
  readonly areNew: boolean;

  constructor(root: string, packages: readonly DebReference[], areNew: boolean) {
    this.root = root;
    this.packages = packages;
    this.areNew = areNew;
  }

  /**
   * Returns the absolute path of a packaged file, such as `usr/lib/ISOLINUX/isolinux.bin`.
   * @throws PlumpError PLUMP_TOOL if the file does not exist.
   */
  path(inPackage: string): string {
    const file = path.join(this.root, inPackage);
    if (!existsSync(file)) throw new PlumpError('PLUMP_TOOL', `the tool tree has no ${inPackage} (in ${this.root})`);
    return file;
  }

  /** Returns the path of a shared library: below /lib in Debian 12, and below /usr/lib in later releases. */
  library(name: string): string {
    const unmerged = `lib/x86_64-linux-gnu/${name}`;
    return this.path(existsSync(path.join(this.root, unmerged)) ? unmerged : `usr/${unmerged}`);
  }

  /** Returns the command line for callers that spawn the program themselves. `name` may be a path in the tree. */
  command(name: string): ToolCommand {
    const file = name.includes('/') ? this.path(name) : this.#find(name);
    const libraries = LIBRARY_DIRECTORIES.map((directory) => path.join(this.root, directory)).filter((directory) =>
      existsSync(directory),
    );
    const loader = this.library('ld-linux-x86-64.so.2');
    return { file: loader, args: ['--inhibit-cache', '--library-path', libraries.join(':'), '--argv0', file, file] };
  }

  /** Runs a program to completion, in the tool environment plus `options.env`. */
  async run(name: string, args: readonly string[], options: Options = {}): Promise<{ stdout: string; stderr: string }> {
    const command = this.command(name);
    const env = { ...toolEnvironment(), ...options.env };
    return run(command.file, [...command.args, ...args], { ...options, env });
  }

  #find(name: string): string {
    const file = PROGRAM_DIRECTORIES.map((directory) => path.join(this.root, directory, name)).find((candidate) =>
      existsSync(candidate),
    );
    if (file === undefined)
      throw new PlumpError('PLUMP_TOOL', `the tool tree has no program '${name}' (in ${this.root})`);
    return file;
  }
}

/** All documentation is removed except the licences. */
const NOT_UNPACKED = ['usr/share/doc/*/!(copyright)', 'usr/share/{man,locale,info}', 'var', 'etc/init.d'];
const PROGRAM_DIRECTORIES = ['usr/bin', 'usr/sbin', 'bin', 'sbin'];
const LIBRARY_DIRECTORIES = ['lib/x86_64-linux-gnu', 'usr/lib/x86_64-linux-gnu', 'lib', 'usr/lib'];

/**
 * Returns the tools of a set, and unpacks them below `cache`/trees on first use.
 * @throws PlumpError PLUMP_FETCH if they are not cached and cannot be downloaded.
 */
export async function toolTree(cache: string, apt: PackageSource, set: ToolSet, signal?: AbortSignal): Promise<Tools> {
  const trees = path.join(cache, 'trees');
  await mkdir(trees, { recursive: true });
  await using _lock = await lock(path.join(trees, `${set}.lock`), { signal, notice: (text) => apt.notice(text) });
  return await withCurrentPackages(() => unpackSet(trees, apt, set));
}

async function unpackSet(trees: string, apt: PackageSource, set: ToolSet): Promise<Tools> {
  const definition = TOOL_SETS[set];
  const packages = 'exact' in definition ? await apt.exact(definition.exact) : await apt.closure(definition);
  const identity = hash('sha256', ['links', 'copyright', ...packages.map((deb) => deb.hash)].join('\n')).slice(0, 16);
  const tree = path.join(trees, `${set}-${identity}`);
  const areNew = apt.fresh || !existsSync(tree);
  if (areNew) await unpackDebs(await apt.fetch(packages), tree, NOT_UNPACKED);
  await touch([tree]);
  return new Tools(tree, packages, areNew);
}

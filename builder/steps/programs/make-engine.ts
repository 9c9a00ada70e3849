// Builds the engine, which runs the agent and the tools on PCs that Node.js does not support (docs/internals/engine.md).
import { globSync } from 'node:fs';
import { copyFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { version as esbuildVersion } from 'esbuild';
import { messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import { hashFile, hashFolder } from '../../cache/hash-files.ts';
import { StepCache, type StepResult } from '../../cache/step-cache.ts';
import type { CrossOptions, CrossTools } from '../../host/cross-tools.ts';
import { type DebianSource, debianSource } from '../../host/apt/debian-source.ts';
import { run } from '../../host/exec.ts';
import { dependencyHash } from '../../host/npm-lock.ts';
import { bundleForEngine } from './bundle-for-engine.ts';
import { ENTRIES, writeNpmList } from './bundle-runtime.ts';

export type EngineArch = 'amd64' | 'i586';

/** Its directory has the program `engine`, agent.qbc, tools.qbc and the list that `bundledPackages` reads. */
export interface Engine extends StepResult {
  readonly quickjs: DebianSource;
}

/** Debian 12 has no QuickJS. */
const QUICKJS_SUITE = 'trixie';
/** The interpreter and its libraries, without quickjs-libc.c: node-runtime/system/engine makes the system calls. */
export const QUICKJS_UNITS = ['quickjs', 'libregexp', 'libunicode', 'cutils', 'dtoa'];
const COMPILERS = { amd64: 'host-cc', i586: 'i586-cc' } as const;
const COMMON_FLAGS = ['-O2', '-fwrapv', '-D_GNU_SOURCE', '-ffunction-sections', '-fdata-sections'];
/** QuickJS counts the leading zeros of a BigInt's top word even if that is 0, and then prints an extra digit. */
const DEFINED_CLZ = [
  '-D__builtin_clz(x)=((x)?__builtin_clz(x):32)',
  '-D__builtin_clzll(x)=((x)?__builtin_clzll(x):64)',
];
const OWN_FLAGS = ['-std=gnu11', '-Wall', '-Wextra', '-Werror', '-s', '-Wl,--gc-sections,--build-id=none'];
/** See node-runtime/system/engine/native/x87.c. */
const X87_FLAGS = ['-Wl,--wrap=sin,--wrap=cos,--wrap=tan'];

/**
 * Compiles the engine, and the agent and the tools to its bytecode. They run as `engine agent.qbc` and
 * `engine tools.qbc ARGUMENT…`.
 * @param root the repository.
 */
export async function makeEngine(
  cross: CrossTools,
  options: CrossOptions,
  root: string,
  arch: EngineArch,
): Promise<Engine> {
  const { program, quickjs } = await compileEngine(cross, options, root, arch);
  const inputs = {
    program: await hashFile(program),
    sources: await hashFolder(path.join(root, 'node-runtime'), '**/*.ts'),
    bundler: await hashFolder(import.meta.dirname, 'bundle-*.ts'),
    lock: await dependencyHash(root),
    esbuild: esbuildVersion,
  };
  const result = await cacheOf(options).result(`engine-${arch}`, inputs, async (folder) => {
    await copyFile(program, path.join(folder, 'engine'));
    const files: string[] = [];
    for (const name of ENTRIES)
      files.push(
        ...(await compileBytecode(program, root, `node-runtime/${name}.ts`, path.join(folder, `${name}.qbc`))),
      );
    await writeNpmList(root, files, folder);
  });
  return { ...result, quickjs };
}

export function quickjsFlags({ version }: DebianSource): string[] {
  return [...COMMON_FLAGS, ...DEFINED_CLZ, `-DCONFIG_VERSION="${version}"`];
}

/** Returns the path of the static program alone. QuickJS is cached separately, because it takes longest to compile. */
export async function compileEngine(
  cross: CrossTools,
  options: CrossOptions,
  root: string,
  arch: EngineArch,
): Promise<{ readonly program: string; readonly quickjs: DebianSource }> {
  const cache = cacheOf(options);
  const quickjs = await debianSource(cross, options, 'quickjs', QUICKJS_SUITE);
  const flags = quickjsFlags(quickjs);
  const libraryInputs = { source: quickjs.hash, compiler: cross.versions, flags };
  const library = await cache.result(`quickjs-${arch}`, libraryInputs, async (folder) => {
    options.notice(`compiling QuickJS ${quickjs.version}`);
    // Relative paths keep this machine's directories out of the messages of assertions.
    for (const unit of QUICKJS_UNITS)
      await cross.run(COMPILERS[arch], [...flags, '-c', `${unit}.c`, '-o', path.join(folder, `${unit}.o`)], {
        cwd: quickjs.folder,
      });
  });

  const native = path.join(root, 'node-runtime/system/engine/native');
  const ownFlags = [...flags, ...OWN_FLAGS, ...(arch === 'i586' ? X87_FLAGS : [])];
  const inputs = { ...libraryInputs, flags: ownFlags, sources: await hashFolder(native) };
  const { folder } = await cache.result(`engine-program-${arch}`, inputs, async (out) => {
    const objects = QUICKJS_UNITS.map((unit) => path.join(library.folder, `${unit}.o`));
    const files = [...globSync('*.c', { cwd: native }).toSorted(), ...objects];
    const args = [...ownFlags, '-iquote', quickjs.folder, ...files, '-o', path.join(out, 'engine')];
    await cross.run(COMPILERS[arch], args, { cwd: native });
  });
  return { program: path.join(folder, 'engine'), quickjs };
}

/**
 * Bundles a program and compiles it with the engine that will run it, so that a slow PC need not parse it.
 * @param entry the program's path, relative to the repository.
 * @returns the files in the bundle.
 */
export async function compileBytecode(engine: string, root: string, entry: string, target: string): Promise<string[]> {
  const { script, files } = await bundleForEngine(root, entry);
  await writeFile(`${target}.js`, script);
  try {
    await run(engine, ['--compile', `${target}.js`, target]);
  } catch (cause) {
    throw new PlumpError('PLUMP_TOOL', `cannot compile ${entry} to bytecode: ${messageOf(cause)}`, {
      hint: "the 32-bit image can be built only on a kernel that runs 32-bit programs, as Debian's does",
      cause,
    });
  } finally {
    await rm(`${target}.js`);
  }
  return files;
}

function cacheOf({ cache, fresh }: CrossOptions): StepCache {
  return new StepCache(cache, { use: fresh !== true });
}

// Compiles the C programs in node-runtime/native with the GCC and musl of the tool tree.
import { existsSync, globSync, readdirSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { hashFolder } from '../cache/hash-files.ts';
import type { StepCache, StepResult } from '../cache/step-cache.ts';
import type { CrossTools } from '../host/cross-tools.ts';
import { findGcc } from '../host/gcc.ts';
import type { Tools } from '../host/tool-tree.ts';

const MUSL_LIB = 'usr/lib/x86_64-linux-musl';

const COMMON_FLAGS = [
  '-O2',
  '-std=gnu11',
  '-Wall',
  '-Wextra',
  '-Werror',
  '-fstack-protector-strong',
  '-ffunction-sections',
  '-fdata-sections',
];
const CC1_FLAGS = ['-quiet', ...COMMON_FLAGS, '-march=x86-64', '-nostdinc'];
const I586_FLAGS = [...COMMON_FLAGS, '-s', '-Wl,--gc-sections,--build-id=none,-z,noexecstack,-z,relro'];

const LINK_FLAGS = ['--gc-sections', '--build-id=none', '-z', 'noexecstack', '-z', 'relro'];
/** musl's rcrt1.o relocates such a program, so it gets a random address without a dynamic loader. */
const STATIC_PIE = ['-static', '-pie', '--no-dynamic-linker', '-z', 'text'];

/** Shared libraries get no stack protector, because its failure handler is in the C library. */
const LIBRARY_FLAGS = ['-fPIC', '-fno-stack-protector'];

/** The programs that use `common/tracing`, as all shared libraries do. */
const TRACERS = ['capture', 'freeze'];

/** Lists the C programs, one per directory. `common` contains their shared code. */
export function nativePrograms(native: string): string[] {
  if (!existsSync(native)) return [];
  return readdirSync(native, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && entry.name !== 'common')
    .map((entry) => entry.name)
    .filter((name) => globSync(`${name}/*.c`, { cwd: native }).length > 0)
    .toSorted();
}

/**
 * Compiles each program to a static binary, or to a shared library if its name ends in .so. cc1, as and ld are run
 * directly, because the gcc driver would start them without the tool tree's loader and libraries.
 * @returns the directory that contains the programs.
 */
export async function compileNative(cache: StepCache, tools: Tools, native: string): Promise<StepResult> {
  const versions = [findGcc(tools).libraryPackage, 'binutils', 'musl-dev', 'linux-libc-dev'].map(
    (name) => tools.packages.find((pkg) => pkg.name === name)?.version ?? '',
  );
  const inputs = {
    sources: await hashFolder(native, '**/*.{c,h}'),
    compiler: versions,
    flags: [...CC1_FLAGS, ...LIBRARY_FLAGS, ...LINK_FLAGS, ...STATIC_PIE],
  };
  return cache.result('native', inputs, async (directory) => {
    for (const name of nativePrograms(native)) await compileProgram(tools, native, name, directory);
  });
}

/**
 * Compiles the programs for the Pentium. CRIU does not run there, so whatever serves migrations is left out.
 * So is /mfs, because that kernel has no FUSE.
 * @returns the directory that contains the programs.
 */
export async function compileNativeI586(cache: StepCache, cross: CrossTools, native: string): Promise<StepResult> {
  const inputs = { sources: await hashFolder(native, '**/*.{c,h}'), compiler: cross.versions, flags: I586_FLAGS };
  const names = nativePrograms(native).filter(
    (name) => !['criu-probe', ...TRACERS, 'mfs', 'stress-load'].includes(name) && !name.endsWith('.so'),
  );
  return cache.result('native-i586', inputs, async (directory) => {
    for (const name of names) {
      const sources = globSync(`{${name},common}/*.c`, { cwd: native }).toSorted();
      const args = [...I586_FLAGS, '-I', 'common', ...sources, '-o', path.join(directory, name)];
      await cross.run('i586-cc', args, { cwd: native });
    }
  });
}

async function compileProgram(tools: Tools, native: string, name: string, out: string): Promise<void> {
  const library = name.endsWith('.so');
  const isTracer = library || TRACERS.includes(name);
  const directories = [name, ...(library ? [] : ['common']), ...(isTracer ? ['common/tracing'] : [])];
  const flags = [...CC1_FLAGS, ...(library ? LIBRARY_FLAGS : ['-fPIE']), ...includes(tools), '-I', 'common'];
  const objects: string[] = [];
  for (const source of globSync(
    directories.map((directory) => `${directory}/*.c`),
    { cwd: native },
  ).toSorted()) {
    const stem = path.join(out, `.${name}-${source.replaceAll('/', '-')}`);
    // Compile with relative paths, so that no path of this machine ends up in the program.
    await tools.run(findGcc(tools).cc1, [...flags, '-o', `${stem}.s`, source], { cwd: native });
    await tools.run('as', ['--64', '-o', `${stem}.o`, `${stem}.s`], { cwd: out });
    objects.push(`${stem}.o`);
  }
  await (library ? linkLibrary : link)(tools, objects, path.join(out, name));
  await tools.run('strip', [path.join(out, name)]);
  await removeHidden(out);
}

function includes(tools: Tools): string[] {
  const directories = [
    'usr/include/x86_64-linux-musl',
    `${findGcc(tools).directory}/include`,
    'usr/include',
    'usr/include/x86_64-linux-gnu',
  ];
  return directories.flatMap((directory) => ['-isystem', tools.path(directory)]);
}

async function link(tools: Tools, objects: readonly string[], out: string): Promise<void> {
  const musl = (file: string) => tools.path(`${MUSL_LIB}/${file}`);
  const libraries = [
    '--start-group',
    musl('libc.a'),
    tools.path(`${findGcc(tools).directory}/libgcc.a`),
    '--end-group',
  ];
  await tools.run('ld', [
    ...LINK_FLAGS,
    ...STATIC_PIE,
    '-o',
    out,
    musl('rcrt1.o'),
    musl('crti.o'),
    ...objects,
    ...libraries,
    musl('crtn.o'),
  ]);
}

/** The library uses the C library of the program that loads it, so it may call only what every C library has. */
async function linkLibrary(tools: Tools, objects: readonly string[], out: string): Promise<void> {
  await tools.run('ld', ['-shared', ...LINK_FLAGS, '-z', 'now', '-o', out, ...objects]);
}

async function removeHidden(directory: string): Promise<void> {
  for (const name of readdirSync(directory)) if (name.startsWith('.')) await rm(path.join(directory, name));
}

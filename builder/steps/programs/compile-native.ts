// Compiles the C programs with the GCC and musl of the tool tree.
import { existsSync, readdirSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import type { StepCache, StepResult } from '../../cache/step-cache.ts';
import type { CrossTools } from '../../host/cross-tools.ts';
import { findGcc } from '../../host/gcc.ts';
import type { Tools } from '../../host/tool-tree.ts';
import {
  C_PROGRAMS,
  cInputs,
  type CProgram,
  IMAGE_PROGRAMS,
  isLibrary,
  PREPROCESSOR_FLAGS,
  sourcesOf,
  STATIC_LIBRARIES,
  TRACERS,
} from './c-programs.ts';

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
const I586_COMPILER = 'i586-pie-cc';
const I586_FLAGS = [...COMMON_FLAGS, '-s', '-Wl,--gc-sections,--build-id=none,-z,noexecstack,-z,relro'];

const LINK_FLAGS = ['--gc-sections', '--build-id=none', '-z', 'noexecstack', '-z', 'relro'];
/** musl's rcrt1.o relocates such a program, so it gets a random address without a dynamic loader. */
const STATIC_PIE = ['-static', '-pie', '--no-dynamic-linker', '-z', 'text'];

/** Shared libraries get no stack protector, because its failure handler is in the C library. */
const LIBRARY_FLAGS = ['-fPIC', '-fno-stack-protector'];

/**
 * Compiles each program to a static binary, or to a shared library if its name ends in .so. cc1, as and ld are run
 * directly, because the gcc driver would start them without the tool tree's loader and libraries.
 * @returns the directory that contains the programs.
 */
export async function compileNative(cache: StepCache, tools: Tools, root: string): Promise<StepResult> {
  const toolchain = [findGcc(tools).libraryPackage, 'binutils', 'musl-dev', 'linux-libc-dev'];
  const versions = [...toolchain, ...Object.keys(STATIC_LIBRARIES)].map(
    (name) => tools.packages.find((pkg) => pkg.name === name)?.version ?? '',
  );
  const inputs = {
    sources: await cInputs(root),
    compiler: versions,
    flags: [...CC1_FLAGS, ...LIBRARY_FLAGS, ...LINK_FLAGS, ...STATIC_PIE],
  };
  return cache.result('native', inputs, async (directory) => {
    for (const name of C_PROGRAMS) await compileProgram(tools, root, name, directory);
    await removeHidden(directory);
  });
}

/**
 * Compiles the programs for the Pentium. CRIU does not run there, so whatever serves migrations is left out.
 * So is /mfs, to save memory.
 * @returns the directory that contains the programs.
 */
export async function compileNativeI586(cache: StepCache, cross: CrossTools, root: string): Promise<StepResult> {
  const inputs = { sources: await cInputs(root), compiler: cross.versions, flags: [I586_COMPILER, ...I586_FLAGS] };
  const names = IMAGE_PROGRAMS.filter(
    (name) => !['criu-probe', ...TRACERS, 'log-gate', 'mfs', 'stress-load'].includes(name),
  );
  return cache.result('native-i586', inputs, async (directory) => {
    for (const name of names) {
      const args = [...I586_FLAGS, ...PREPROCESSOR_FLAGS, ...sourcesOf(root, name), '-o', path.join(directory, name)];
      await cross.run(I586_COMPILER, args, { cwd: root });
    }
  });
}

async function compileProgram(tools: Tools, root: string, name: CProgram, out: string): Promise<void> {
  const library = isLibrary(name);
  const flags = [...CC1_FLAGS, ...(library ? LIBRARY_FLAGS : ['-fPIE']), ...includes(tools), ...PREPROCESSOR_FLAGS];
  const objects: string[] = [];
  for (const source of sourcesOf(root, name)) {
    const stem = path.join(out, `.${library ? 'library' : 'program'}-${source.replaceAll('/', '-')}`);
    objects.push(`${stem}.o`);
    // An earlier program may have compiled the shared code.
    if (existsSync(`${stem}.o`)) continue;
    // Compile with relative paths, so that no path of this machine ends up in the program.
    await tools.run(findGcc(tools).cc1, [...flags, '-o', `${stem}.s`, source], { cwd: root });
    await tools.run('as', ['--64', '-o', `${stem}.o`, `${stem}.s`], { cwd: out });
  }
  await (library ? linkLibrary : link)(tools, objects, path.join(out, name));
  await tools.run('strip', [path.join(out, name)]);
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
    ...Object.values(STATIC_LIBRARIES).map((file) => tools.path(file)),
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

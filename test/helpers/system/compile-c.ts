// Compiles C programs for tests with the pinned toolchain, so that running the tests needs no installed compiler.

import { hash } from 'node:crypto';
import { mkdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { cacheFolder } from '#builder/cache/cache-folder.ts';
import { StepCache } from '#builder/cache/step-cache.ts';
import { findGcc } from '#builder/host/gcc.ts';
import type { Tools } from '#builder/host/tool-tree.ts';
import { STATIC_LIBRARIES } from '#builder/steps/programs/c-programs.ts';
import { testTools } from '../common/test-tools.ts';

export interface CompileOptions {
  /** The directory that source paths are relative to. */
  readonly cwd: string;
  readonly flags?: readonly string[];
  readonly linkFlags?: readonly string[];
  /** Build with ASan and UBSan, which abort the program on the first error. */
  readonly sanitize?: boolean;
  /** Further sources, which are compiled without the sanitizers. */
  readonly unchecked?: readonly string[];
  /** Link with libFuzzer. The sources define its entry point and the coverage function. */
  readonly fuzz?: boolean;
  /** Make a shared library that needs no other. */
  readonly isLibrary?: boolean;
  /** Link glibc into the program. */
  readonly isStatic?: boolean;
}

/** The program runs with the C library of Debian 12 or later. The sanitizers are linked statically. */
export async function compileC(out: string, sources: readonly string[], options: CompileOptions): Promise<void> {
  const { cwd, flags = [], unchecked = [], sanitize = false, fuzz = false, isLibrary = false } = options;
  const trees = { tools: await testTools('image'), libc: await testTools('libc') };
  const checked = sanitize ? ['-fsanitize=address,undefined', '-fno-sanitize-recover=all'] : [];
  const all = [
    '-quiet',
    '-g',
    '-O1',
    '-std=gnu11',
    isLibrary ? '-fPIC' : '-fPIE',
    '-fno-omit-frame-pointer',
    ...includes(trees),
    ...(fuzz ? ['-fsanitize-coverage=trace-pc,trace-cmp'] : []),
    ...flags,
  ];
  const objects = await Promise.all([
    ...sources.map((source) => cachedObject(trees.tools, [...all, ...checked, source], cwd)),
    ...unchecked.map((source) => cachedObject(trees.tools, [...all, source], cwd)),
  ]);
  mkdirSync(path.dirname(out), { recursive: true });
  const archives = Object.values(STATIC_LIBRARIES).map((file) => trees.tools.path(file));
  const inputs = [...(options.linkFlags ?? []), ...objects, ...archives];
  if (isLibrary) return void (await trees.tools.run('ld', ['-shared', '-o', out, ...inputs]));
  if (options.isStatic === true) return await linkStatic(trees, inputs, out);
  await link(trees, [...inputs, ...(fuzz ? libFuzzer(await testTools('fuzzer')) : [])], out, sanitize);
}

/** The key has the preprocessed source, so that it changes with every header. */
async function cachedObject(tools: Tools, args: readonly string[], cwd: string): Promise<string> {
  const { cc1 } = findGcc(tools);
  const { stdout } = await tools.run(cc1, ['-E', '-fno-working-directory', ...args], { cwd });
  const inputs = { args, source: hash('sha256', `${stdout}`) };
  const { folder } = await new StepCache(cacheFolder(process.env)).result('test-object', inputs, async (work) => {
    await tools.run(cc1, [...args, '-o', `${work}/code.s`], { cwd });
    await tools.run('as', ['--64', '-o', `${work}/code.o`, `${work}/code.s`]);
    rmSync(`${work}/code.s`);
  });
  return path.join(folder, 'code.o');
}

function libFuzzer(tree: Tools): string[] {
  const archives = ['usr/lib/llvm-14/lib/libFuzzer.a', 'usr/lib/gcc/x86_64-linux-gnu/12/libstdc++.a'];
  return ['--wrap=__sanitizer_cov_trace_pc', ...archives.map((file) => tree.path(file))];
}

/** The compiler, and the Debian 12 libraries that programs are linked against. */
interface Trees {
  readonly tools: Tools;
  readonly libc: Tools;
}

function includes({ tools, libc }: Trees): string[] {
  const directories = [
    tools.path(`${findGcc(tools).directory}/include`),
    libc.path('usr/include/x86_64-linux-gnu'),
    libc.path('usr/include'),
    tools.path('usr/include/x86_64-linux-gnu'),
    tools.path('usr/include'),
  ];
  return ['-nostdinc', ...directories.flatMap((directory) => ['-isystem', directory])];
}

async function link({ tools, libc }: Trees, objects: readonly string[], out: string, sanitize: boolean): Promise<void> {
  const gcc = (file: string) => libc.path(`${findGcc(libc).directory}/${file}`);
  const start = (file: string) => libc.path(`usr/lib/x86_64-linux-gnu/${file}`);
  const library = (file: string) => libc.library(file);
  const head = ['-pie', '--eh-frame-hdr', '-dynamic-linker', '/lib64/ld-linux-x86-64.so.2', '-o', out];
  const begin = [start('Scrt1.o'), start('crti.o'), gcc('crtbeginS.o')];
  const checks = ['--whole-archive', gcc('libasan.a'), '--no-whole-archive', gcc('libubsan.a'), '--export-dynamic'];
  const helpers = [gcc('libgcc.a'), '--as-needed', library('libgcc_s.so.1'), library('libm.so.6'), '--no-as-needed'];
  const c = [library('libc.so.6'), start('libc_nonshared.a'), '--as-needed', library('ld-linux-x86-64.so.2')];
  const end = [gcc('libgcc.a'), gcc('crtendS.o'), start('crtn.o')];
  const code = sanitize ? [gcc('libasan_preinit.o'), ...objects, ...checks] : objects;
  await tools.run('ld', [...head, ...begin, ...code, ...helpers, ...c, ...end]);
}

async function linkStatic({ tools, libc }: Trees, objects: readonly string[], out: string): Promise<void> {
  const gcc = (file: string) => libc.path(`${findGcc(libc).directory}/${file}`);
  const glibc = (file: string) => libc.path(`usr/lib/x86_64-linux-gnu/${file}`);
  const begin = [glibc('crt1.o'), glibc('crti.o'), gcc('crtbeginT.o')];
  const c = [
    glibc('libm-2.36.a'),
    '--start-group',
    gcc('libgcc.a'),
    gcc('libgcc_eh.a'),
    glibc('libc.a'),
    '--end-group',
  ];
  await tools.run('ld', ['-static', '-o', out, ...begin, ...objects, ...c, gcc('crtend.o'), glibc('crtn.o')]);
}

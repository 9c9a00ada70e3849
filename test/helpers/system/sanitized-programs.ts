// Builds C programs with glibc, ASan and UBSan.
import { cpSync, globSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { cacheFolder } from '#builder/cache/cache-folder.ts';
import { hashFolder } from '#builder/cache/hash-files.ts';
import { StepCache } from '#builder/cache/step-cache.ts';
import type { DebianSource } from '#builder/host/apt/debian-source.ts';
import { cInputs, type CProgram, PREPROCESSOR_FLAGS, sourcesOf } from '#builder/steps/programs/c-programs.ts';
import { QUICKJS_UNITS, quickjsFlags } from '#builder/steps/programs/make-engine.ts';
import { compileC, type CompileOptions } from './compile-c.ts';
import { REPORTS_DIRECTORY } from './sanitizer-settings.ts';

const root = path.resolve(import.meta.dirname, '../../..');
const cache = new StepCache(cacheFolder(process.env));

/** Leak detection is off, because it does not work in PID 1 of a job. */
const OPTIONS = `
const char *__asan_default_options(void);
const char *__asan_default_options(void) { return "detect_leaks=0:log_path=${REPORTS_DIRECTORY}/found"; }
const char *__ubsan_default_options(void);
const char *__ubsan_default_options(void) { return "log_path=${REPORTS_DIRECTORY}/found"; }
`;

/** Returns a directory like `plain`, in which the named programs are sanitized. */
export async function withSanitized(plain: string, names: readonly string[]): Promise<string> {
  const inputs = [path.basename(plain), ...(await cInputs(root))];
  const options = { cwd: root, flags: PREPROCESSOR_FLAGS };
  const build = (name: string) => compileOnce(name, inputs, sourcesOf(root, name as CProgram), options);
  const { folder } = await cache.result('sanitized', { inputs, names, OPTIONS }, async (work) => {
    cpSync(plain, work, { recursive: true });
    for (const name of names) cpSync(await build(name), path.join(work, name));
  });
  return folder;
}

/** Returns a 64-bit engine whose own C is sanitized. QuickJS is not, because it is not ours to fix. */
export async function sanitizedEngine(quickjs: DebianSource): Promise<string> {
  const cwd = path.join(root, 'node-runtime/system/engine/native');
  // glibc has musl's getdents under another name.
  const flags = [...quickjsFlags(quickjs), '-O0', '-Dgetdents=getdents64', '-iquote', quickjs.folder];
  const unchecked = QUICKJS_UNITS.map((unit) => path.join(quickjs.folder, `${unit}.c`));
  return compileOnce('engine', [await hashFolder(cwd), ...flags], globSync('*.c', { cwd }), { cwd, flags, unchecked });
}

async function compileOnce(name: string, inputs: readonly string[], sources: string[], options: CompileOptions) {
  const { folder } = await cache.result(`sanitized-${name}`, { inputs, OPTIONS }, async (work) => {
    const defaults = path.join(work, 'options.c');
    writeFileSync(defaults, OPTIONS);
    await compileC(path.join(work, name), [defaults, ...sources], { ...options, sanitize: true });
  });
  return path.join(folder, name);
}

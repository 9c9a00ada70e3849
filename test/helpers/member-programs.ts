// Builds and caches a member's programs for tests: the C programs, their sanitized builds and the bundled runtime.

import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { cacheFolder } from '#builder/cache/cache-folder.ts';
import { StepCache } from '#builder/cache/step-cache.ts';
import { openTools } from '#builder/host/open-tools.ts';
import { bundleRuntime } from '#builder/steps/bundle-runtime.ts';
import { compileNative } from '#builder/steps/compile-native.ts';
import { compileC } from './compile-c.ts';
import { cInputs, PREPROCESSOR_FLAGS, sourcesOf } from '#builder/steps/c-programs.ts';

const root = path.resolve(import.meta.dirname, '../..');

/** Returns the directory of the C programs, built as for the image. */
export async function nativePrograms(): Promise<string> {
  const tools = await openTools('image', { env: process.env, notice: () => {} });
  return (await compileNative(new StepCache(cacheFolder(process.env)), tools, root)).folder;
}

/** Returns the directory of agent.cjs and tools.cjs, built as for the image. */
export async function bundledRuntime(): Promise<string> {
  return (await bundleRuntime(new StepCache(cacheFolder(process.env)), root)).folder;
}

/** The sanitizers write their reports to `found.PID` here, because the programs' stderr belongs to the job. */
export const FOUND_FOLDER = '/tmp/plumpos-sanitizers';

/** Leak detection is off, because it does not work in PID 1 of a job. */
const OPTIONS = `
const char *__asan_default_options(void);
const char *__asan_default_options(void) { return "detect_leaks=0:log_path=${FOUND_FOLDER}/found"; }
const char *__ubsan_default_options(void);
const char *__ubsan_default_options(void) { return "log_path=${FOUND_FOLDER}/found"; }
`;

/** Returns the directory of the C programs built with ASan and UBSan. */
export async function sanitizedPrograms(): Promise<string> {
  const inputs = { sources: await cInputs(root), options: OPTIONS };
  const { folder } = await new StepCache(cacheFolder(process.env)).result('sanitized', inputs, async (work) => {
    const options = path.join(work, 'options.c');
    writeFileSync(options, OPTIONS);
    const compile = (name) =>
      compileC(path.join(work, name), [options, ...sourcesOf(root, name)], {
        cwd: root,
        flags: PREPROCESSOR_FLAGS,
        sanitize: true,
      });
    await Promise.all(['plumpos', 'shim', 'relay'].map(compile));
  });
  return folder;
}

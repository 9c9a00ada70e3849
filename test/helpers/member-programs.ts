// Builds and caches a member's programs for tests: the C programs and the bundled runtime.
import path from 'node:path';
import { cacheFolder } from '#builder/cache/cache-folder.ts';
import { StepCache } from '#builder/cache/step-cache.ts';
import { openTools } from '#builder/host/open-tools.ts';
import { bundleRuntime } from '#builder/steps/bundle-runtime.ts';
import { compileNative } from '#builder/steps/compile-native.ts';
import { SANITIZED, withSanitized } from './sanitized-programs.ts';

const root = path.resolve(import.meta.dirname, '../..');

/** Returns the directory of the C programs. They are built as for the image, except those that are to be sanitized. */
export async function nativePrograms(sanitized = SANITIZED): Promise<string> {
  const tools = await openTools('image', { env: process.env, notice: () => {} });
  const { folder } = await compileNative(new StepCache(cacheFolder(process.env)), tools, root);
  return sanitized.length === 0 ? folder : await withSanitized(folder, sanitized);
}

/** Returns the directory of agent.cjs and tools.cjs, built as for the image. */
export async function bundledRuntime(): Promise<string> {
  return (await bundleRuntime(new StepCache(cacheFolder(process.env)), root)).folder;
}

/** The programs that the gate tests with ASan and UBSan. */
export function sanitizedPrograms(): Promise<string> {
  return nativePrograms(['plumpos', 'relay', 'shim']);
}

// Builds the 32-bit engine and C programs for tests. A 64-bit kernel runs them as they are.
import path from 'node:path';
import { cacheFolder } from '#builder/cache/cache-folder.ts';
import { StepCache } from '#builder/cache/step-cache.ts';
import { openCrossTools } from '#builder/host/cross-tools.ts';
import { compileNativeI586 } from '#builder/steps/programs/compile-native.ts';
import { compileEngine, makeEngine } from '#builder/steps/programs/make-engine.ts';
import { prepared } from '../common/prepared.ts';
import { sanitizedEngine } from './sanitized-programs.ts';
import { SANITIZED } from './sanitizer-settings.ts';

const root = path.resolve(import.meta.dirname, '../../..');
const options = {
  cache: cacheFolder(process.env),
  mirror: process.env['PLUMPOS_MIRROR'] || undefined,
  keyring: process.env['PLUMPOS_KEYRING'] || undefined,
  notice: () => {},
};

/** Returns the path of the program alone. */
export async function engineProgram(): Promise<string> {
  const { program, quickjs } = await compileEngine(await openCrossTools(options), options, root, 'i586');
  return SANITIZED.includes('engine') ? await sanitizedEngine(quickjs) : program;
}

/** Returns the directories of the engine with its bytecode, and of the C programs. */
export function programs32(): Promise<readonly string[]> {
  return prepared('32-bit', buildPrograms32);
}

async function buildPrograms32(): Promise<readonly string[]> {
  const cross = await openCrossTools(options);
  const engine = await makeEngine(cross, options, root, 'i586');
  const native = await compileNativeI586(new StepCache(options.cache), cross, root);
  return [engine.folder, native.folder];
}

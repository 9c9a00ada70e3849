// Gives commands and tests other than `build` access to apt and the unpacked tools in the default cache.
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { readImagePackages } from '../plan/image-packages.ts';
import { cacheFolder } from '../cache/cache-folder.ts';
import { AptRoot } from './apt/apt-root.ts';
import { environmentSources } from './apt/debian-sources.ts';
import { pinnedSuite, type ToolSet } from './tool-sets.ts';
import { type Tools, toolTree } from './tool-tree.ts';
import { pinnedSources } from './apt/retired-suites.ts';

const root = path.resolve(import.meta.dirname, '../..');

/** `env` selects the cache and the Debian archive, and `notice` reports slow operations. */
export interface OpenToolsOptions {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly signal?: AbortSignal;
  notice(text: string): void;
}

/** Opens apt in the default cache. Without `suite`, it uses PLUMPOS_SUITE or else the default suite of the image. */
export async function openApt({ env, signal, notice }: OpenToolsOptions, suite?: string): Promise<AptRoot> {
  const cache = cacheFolder(env);
  await mkdir(cache, { recursive: true });
  const sources = environmentSources(
    suite === undefined ? env : { ...env, PLUMPOS_SUITE: suite },
    readImagePackages(path.join(root, 'rootfs')).suite,
  );
  return await AptRoot.open({ cache, sources: suite === undefined ? sources : pinnedSources(sources), signal, notice });
}

/** Returns the tools of a set, and unpacks them into the default cache on first use. */
export async function openTools(set: ToolSet, options: OpenToolsOptions): Promise<Tools> {
  return toolTree(cacheFolder(options.env), await openApt(options, pinnedSuite(set)), set, options.signal);
}

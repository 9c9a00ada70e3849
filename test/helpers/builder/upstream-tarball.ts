// Downloads the upstream tarball of a Debian source package from the user's apt sources, and caches it.

import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { cacheFolder } from '#builder/cache/cache-folder.ts';
import { AptRoot } from '#builder/host/apt/apt-root.ts';
import { pinnedSources } from '#builder/host/apt/retired-suites.ts';
import { environmentSources } from '#builder/host/apt/debian-sources.ts';

export async function upstreamTarball(name: string, suite = 'bookworm'): Promise<string> {
  const cache = cacheFolder(process.env);
  const store = path.join(cache, 'test-sources');
  mkdirSync(store, { recursive: true });
  const directory = path.join(store, `${name}-${suite}`);
  if (!existsSync(directory)) {
    const apt = await AptRoot.open({
      cache,
      sources: pinnedSources(environmentSources(process.env, suite)),
      kind: 'deb-src',
      notice: () => {},
    });
    const work = mkdtempSync(path.join(store, '.fetch-'));
    try {
      const missing = (await apt.downloadSource(name, undefined, work)).filter((file) => file.includes('.orig.tar.'));
      if (missing.length > 0) throw new Error(`the archive lacks sources of ${name}: ${missing.join(', ')}`);
      renameSync(work, directory);
    } finally {
      rmSync(work, { recursive: true, force: true });
    }
  }
  const tarball = readdirSync(directory).find((file) => file.includes('.orig.tar.'));
  if (tarball === undefined) throw new Error(`source package ${name} has no upstream tarball`);
  return path.join(directory, tarball);
}

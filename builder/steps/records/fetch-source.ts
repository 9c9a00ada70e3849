// Downloads one Debian source package through the cache.
import { copyFile, link, mkdir, mkdtemp, readdir, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { touch } from '../../cache/touch.ts';
import type { AptRoot } from '../../host/apt/apt-root.ts';
import { verifyDownload } from '../../host/apt/verify-download.ts';
import type { WantedSource } from '../../plan/wanted-sources.ts';

/**
 * Links the files of a source package into a directory. They are downloaded into `store` unless it has intact copies.
 * @returns the reason if the archive lacks the package, in which case no file is linked.
 * @throws PlumpError PLUMP_FETCH if the archive is unreachable or sends the wrong content.
 */
export async function fetchSource(
  apt: AptRoot,
  { name, version }: WantedSource,
  store: string,
  directory: string,
): Promise<string | undefined> {
  const files = await apt.sourceFiles(name, version);
  if (files.length === 0) return "not in the archive's index";
  await mkdir(store, { recursive: true });
  const areIntact = await Promise.all(files.map((listed) => verifyDownload(path.join(store, listed.file), listed)));
  if (areIntact.includes(false)) {
    const work = await mkdtemp(path.join(store, '.fetch-'));
    try {
      const failures = await apt.downloadSource(name, version, work);
      if (failures.length > 0) return failures.join(', ');
      const fetched = await readdir(work);
      await touch(fetched.map((file) => path.join(work, file)));
      for (const file of fetched) await rename(path.join(work, file), path.join(store, file));
    } finally {
      await rm(work, { recursive: true, force: true });
    }
  }
  await touch(files.map(({ file }) => path.join(store, file)));
  for (const { file } of files) await linkOrCopy(path.join(store, file), path.join(directory, file));
  return undefined;
}

/** The target may already exist, because two source packages can share an upstream tarball. */
async function linkOrCopy(from: string, to: string): Promise<void> {
  await link(from, to).catch(async (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EEXIST') await copyFile(from, to);
  });
}

// Unpacks Debian packages into the cache.
import { existsSync, globSync, readdirSync, readlinkSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm, symlink } from 'node:fs/promises';
import path from 'node:path';
import { touch } from '../../cache/touch.ts';
import { run } from '../exec.ts';

/**
 * Unpacks packages into one directory, which appears atomically and replaces an existing one. Absolute links are made
 * relative, because they would otherwise point to the host's files or to nothing.
 * @param drop glob patterns of the files to leave out.
 */
export async function unpackDebs(
  debs: readonly string[],
  directory: string,
  drop: readonly string[] = [],
): Promise<void> {
  const work = await mkdtemp(`${directory}.`);
  // Use a subdirectory: dpkg-deb gives its target the package's date, and a concurrent sweepCache would evict it.
  const staging = path.join(work, 'new');
  try {
    await mkdir(staging);
    for (const deb of debs) await run('dpkg-deb', ['-x', deb, staging]);
    for (const name of drop.flatMap((pattern) => globSync(pattern, { cwd: staging })))
      await rm(path.join(staging, name), { recursive: true, force: true });
    await makeLinksRelative(staging);
    await touch([staging]);
    // Another build may be using the existing directory, so swap it with two quick renames.
    if (existsSync(directory)) await rename(directory, path.join(work, 'old'));
    await rename(staging, directory).catch((error: NodeJS.ErrnoException) => {
      // A concurrent process has created the same directory, which is just as good.
      if (error.code !== 'ENOTEMPTY' && error.code !== 'EEXIST') throw error;
    });
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}

/** A recursive `readdirSync` would follow links to directories, and so leave the tree. */
async function makeLinksRelative(root: string, directory = root): Promise<void> {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const file = path.join(directory, entry.name);
    if (entry.isDirectory()) await makeLinksRelative(root, file);
    if (!entry.isSymbolicLink()) continue;
    const target = readlinkSync(file);
    if (!target.startsWith('/')) continue;
    await rm(file);
    await symlink(path.relative(path.dirname(file), path.join(root, target)), file);
  }
}

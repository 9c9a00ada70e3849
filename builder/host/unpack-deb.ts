import { existsSync, globSync, lstatSync, readlinkSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm, symlink } from 'node:fs/promises';
import path from 'node:path';
import { touch } from '../cache/touch.ts';
import { run } from './exec.ts';

/**
 * Unpacks Debian packages into one folder, which appears whole or not at all. Absolute links are made relative: else they would lead
 * to whatever the host has at that place, or nowhere.
 * One that is there already is replaced.
 * @param drop patterns of files left out.
 */
export async function unpackDebs(debs: readonly string[], folder: string, drop: readonly string[] = []): Promise<void> {
  const work = await mkdtemp(`${folder}.`);
  // dpkg-deb gives its target the date of the package: another command's sweep of the cache would take that for long forgotten.
  const fresh = path.join(work, 'new');
  try {
    await mkdir(fresh);
    for (const deb of debs) await run('dpkg-deb', ['-x', deb, fresh]);
    for (const name of drop.flatMap((pattern) => globSync(pattern, { cwd: fresh })))
      await rm(path.join(fresh, name), { recursive: true, force: true });
    await makeLinksRelative(fresh);
    await touch([fresh]);
    // Another build may be using the one that is there: it is replaced in a moment.
    if (existsSync(folder)) await rename(folder, path.join(work, 'old'));
    await rename(fresh, folder).catch((error: NodeJS.ErrnoException) => {
      // Another process made the same folder meanwhile: equally good.
      if (error.code !== 'ENOTEMPTY' && error.code !== 'EEXIST') throw error;
    });
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}

async function makeLinksRelative(root: string): Promise<void> {
  for (const name of globSync('**/*', { cwd: root })) {
    const file = path.join(root, name);
    if (!lstatSync(file).isSymbolicLink()) continue;
    const target = readlinkSync(file);
    if (!target.startsWith('/')) continue;
    await rm(file);
    await symlink(path.relative(path.dirname(file), path.join(root, target)), file);
  }
}

// Fetches Debian source packages, and unpacks them into the cache with Debian's patches applied.
import { existsSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { StepCache } from '../../cache/step-cache.ts';
import { AptRoot } from './apt-root.ts';
import { CROSS_SUITE, type CrossOptions, type CrossTools } from '../cross-tools.ts';
import { debianSources } from './debian-sources.ts';
import { pinnedSources } from './retired-suites.ts';

/** A Debian source package in the cache. */
export interface DebianSource {
  readonly name: string;
  readonly version: string;
  readonly suite: string;
  /** The hash of its .dsc file, which lists the hashes of the other files, as `SHA256:HEX`. */
  readonly hash: string;
  /** The patched source tree, with debian/copyright. Callers must not modify it. */
  readonly folder: string;
}

/**
 * Returns the newest version of a source package in a suite.
 * @throws PlumpError PLUMP_FETCH if the archive lacks it or cannot be reached.
 */
export async function debianSource(
  cross: CrossTools,
  options: CrossOptions,
  name: string,
  suite: string = CROSS_SUITE,
): Promise<DebianSource> {
  const sources = pinnedSources(debianSources({ suite, mirror: options.mirror, keyring: options.keyring }));
  const apt = await AptRoot.open({ ...options, sources, kind: 'deb-src' });
  const files = await apt.sourceFiles(name);
  const dsc = files.find(({ file }) => file.endsWith('.dsc'));
  if (dsc === undefined) throw new PlumpError('PLUMP_FETCH', `Debian ${suite} has no source package '${name}'`);
  const cache = new StepCache(options.cache, { use: options.fresh !== true });
  const { folder } = await cache.result(`source-${name}`, { hash: dsc.hash }, async (out) => {
    options.notice(`fetching the source of ${name}`);
    const failures = await apt.downloadSource(name, undefined, out);
    if (failures.length > 0)
      throw new PlumpError('PLUMP_FETCH', `fetching the source of ${name} failed: ${failures.join(', ')}`, {
        hint: 'the package lists may be out of date; --no-cache refreshes them',
      });
    const version = /^Version: (\S+)/m.exec(await readFile(path.join(out, dsc.file), 'utf8'))?.[1] ?? '';
    await writeFile(path.join(out, 'version'), version);
    const archives = files.map(({ file }) => path.join(out, file));
    await unpackSource(cross, archives, path.join(out, 'tree'));
    for (const archive of archives) await rm(archive);
  });
  const version = await readFile(path.join(folder, 'version'), 'utf8');
  return { name, version, suite, hash: dsc.hash, folder: path.join(folder, 'tree') };
}

/** Unpacks the format "3.0 (quilt)" of dpkg-source(1), which itself would need Perl modules. */
async function unpackSource(cross: CrossTools, files: readonly string[], tree: string): Promise<void> {
  const upstream = files.find((file) => /\.orig\.tar\.\w+$/.test(file));
  const debian = files.find((file) => /\.debian\.tar\.\w+$/.test(file));
  if (upstream === undefined || debian === undefined)
    throw new PlumpError('PLUMP_PACKAGE', `${path.basename(files[0] ?? '')} is not in the format 3.0 (quilt)`);
  await mkdir(tree);
  await cross.run('tar', ['-xf', upstream, '--no-same-owner', '--strip-components=1'], { cwd: tree });
  await cross.run('tar', ['-xf', debian, '--no-same-owner'], { cwd: tree });
  const series = path.join(tree, 'debian/patches/series');
  const patches = existsSync(series) ? ((await readFile(series, 'utf8')).match(/^[^#\s]+/gm) ?? []) : [];
  for (const patch of patches)
    await cross.run('patch', ['-p1', '-s', '--no-backup-if-mismatch', '-i', `debian/patches/${patch}`], { cwd: tree });
}

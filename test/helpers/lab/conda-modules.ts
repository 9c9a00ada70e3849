// Packs Python modules of conda-forge that Debian lacks into one tarball for a lab's head.
import { rmSync } from 'node:fs';
import path from 'node:path';
import { execa } from 'execa';
import { openSupplies } from '#builder/lab/supplies.ts';

/**
 * Returns the path of a cached tarball whose names are relative to a directory of PYTHONPATH. It needs micromamba.
 * @param modules each `NAME=VERSION` of a package in pure Python. Their dependencies are left to Debian.
 */
export async function condaModules(modules: readonly string[]): Promise<string> {
  const { cache } = await openSupplies({ env: process.env, signal: AbortSignal.timeout(300_000), notice: () => {} });
  const { folder } = await cache.result('conda-modules', { modules }, async (out) => {
    const prefix = path.join(out, 'prefix');
    await execa('micromamba', ['create', '-qy', '--no-deps', '-c', 'conda-forge', '-p', prefix, ...modules]);
    await execa('tar', ['-cf', path.join(out, 'modules.tar'), '--owner=0', '--group=0', '-C', prefix, '.']);
    rmSync(prefix, { recursive: true });
  });
  return path.join(folder, 'modules.tar');
}

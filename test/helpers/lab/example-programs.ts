// Packs Debian programs, such as those of the worked examples, into one tarball for a lab's head.
import { readdirSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { execa } from 'execa';
import { unpackDebs } from '#builder/host/apt/unpack-deb.ts';
import { HEAD_PACKAGES } from '#builder/lab/head/packages.ts';
import { type LabSupplies, openSupplies, resolveOnce } from '#builder/lab/supplies.ts';
import type { LabUnderTest } from './lab.ts';

const PACKAGES = ['povray', 'povray-includes', 'netpbm', 'flac', 'openmpi-bin', 'libopenmpi-dev'];

/** A head keeps its files in RAM, so the dependencies for GPUs, Fortran and autotools are left out: 700 MB. */
const UNUSED_PACKAGES = /llvm|libz3|mesa-|libamd|libhsa|^gfortran|libgfortran-|^auto|^m4$|^libjs-|^xkb-data$/;
const UNUSED_FILES = ['usr/share/{doc,man,locale,info}', 'usr/**/*.a', 'usr/lib/x86_64-linux-gnu/fortran'];

/** The links that the packages' install scripts would create with update-alternatives. */
const ALTERNATIVES = ['mpirun', 'mpicc'];

export function examplePrograms(): Promise<string> {
  return packedPrograms(PACKAGES, ALTERNATIVES);
}

/**
 * Returns the path of a cached .tar.zst whose names are relative to `/`.
 * @param unused matches the dependencies to leave out
 */
export async function packedPrograms(
  packages: readonly string[],
  alternatives: readonly string[] = [],
  unused = UNUSED_PACKAGES,
): Promise<string> {
  const supplies = await openSupplies({ env: process.env, signal: AbortSignal.timeout(600_000), notice: () => {} });
  const installed = new Set((await resolveOnce(supplies, HEAD_PACKAGES)).map(({ name }) => name));
  const all = await resolveOnce(supplies, packages);
  const needed = all.filter(({ name }) => !installed.has(name) && !unused.test(name));
  const inputs = { packages: needed.map(({ hash }) => hash), UNUSED_FILES, alternatives };
  const { folder } = await supplies.cache.result('example-programs', inputs, async (out) => {
    const root = path.join(out, 'root');
    await unpackDebs(await supplies.apt.fetch(needed), root, UNUSED_FILES);
    for (const name of alternatives) symlinkSync(`${name}.openmpi`, path.join(root, 'usr/bin', name));
    await packAndRemove(supplies, root);
  });
  return path.join(folder, 'programs.tar.zst');
}

/** Packs programs that Debian lacks, for /opt/conda. It needs micromamba. */
export async function packedCondaPrograms(packages: readonly string[]): Promise<string> {
  const supplies = await openSupplies({ env: process.env, signal: AbortSignal.timeout(600_000), notice: () => {} });
  const { folder } = await supplies.cache.result('conda-programs', { packages }, async (out) => {
    const root = path.join(out, 'root');
    const places = ['--prefix', path.join(root, 'opt/conda'), '--relocate-prefix', '/opt/conda'];
    await execa('micromamba', ['create', '-qy', '--override-channels', '-c', 'conda-forge', ...places, ...packages]);
    await packAndRemove(supplies, root);
  });
  return path.join(folder, 'programs.tar.zst');
}

/** Writes programs.tar.zst beside the directory. */
async function packAndRemove({ image }: LabSupplies, root: string): Promise<void> {
  const tar = execa('tar', ['-c', '--owner=0', '--group=0', ...readdirSync(root)], { cwd: root, buffer: false });
  const { file, args } = image.command('zstd');
  await tar.pipe(file, [...args, '-q', '-o', path.join(root, '../programs.tar.zst')]);
  rmSync(root, { recursive: true });
}

export async function installPrograms(lab: LabUnderTest, tarball: string): Promise<void> {
  await lab.ok('copy', tarball, 'head:/root/programs.tar.zst');
  // Without -P, tar defers links with '..' and then checks their directories' inode numbers, which an overlay can change.
  const unpack = 'tar -xP --keep-directory-symlink --skip-old-files -C / -f /root/programs.tar.zst; rm /root/*.zst';
  await lab.on('head', 'sh', '-ec', `${unpack}; ldconfig`);
}

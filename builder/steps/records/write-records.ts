// Writes the files that describe a finished image: manifest.json, sbom.spdx.json and SHA256SUMS.
import { globSync } from 'node:fs';
import { stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { Manifest, ManifestFile, ManifestPackage } from '#runtime/common/model/manifest.ts';
import { hashFile } from '../../cache/hash-files.ts';
import { OUTPUTS } from '../../plan/arch.ts';
import { renderSbom } from '../../render/sbom.ts';
import { type BuildContext, made } from '../build-context.ts';
import type { HeadProgram } from '../programs/head-program.ts';
import type { MediumParts } from '../media/make-iso.ts';
import { mediumFiles, nodeFiles } from './manifest-files.ts';
import { NEWER_CRIU_SUITE } from '../programs/newer-criu.ts';
import { debianPackage } from './source-packages.ts';

/** Writes them next to the finished media. `tree` is the directory from which the ISO was made. */
export async function writeRecords(
  context: BuildContext,
  parts: MediumParts,
  packages: readonly ManifestPackage[],
  tree: string,
  directory: string,
): Promise<void> {
  const { plan } = context;
  const { arch } = plan.options;
  const names = OUTPUTS[arch];
  const manifest: Manifest = {
    format: 1,
    image: parts.id,
    version: parts.menu.version,
    ...(arch === 'amd64' ? {} : { arch }),
    suite: plan.suite,
    epoch: plan.list.epoch,
    secureBoot: parts.secureBoot,
    kernels: made(context, 'kernels').map(({ name, release, form }) => ({ name, release, form })),
    sizes: await partSizes(parts, path.join(directory, names.iso)),
    minimumRamMB: parts.minimumRamMB,
    packages,
    ...(await headRecords(context)),
    files: [
      ...(await nodeFiles(context)),
      ...(await mediumFiles(tree, path.join(directory, names.iso), context)),
    ].toSorted(byPath),
  };
  await writeFile(path.join(directory, names.manifest), `${JSON.stringify(manifest, null, 1)}\n`);
  await writeFile(path.join(directory, names.sbom), renderSbom(manifest));
  await writeFile(path.join(directory, names.checksums), await checksums(directory));
}

async function headRecords({ newerCriu, dnsmasq }: BuildContext): Promise<Pick<Manifest, 'headCriu' | 'headPackages'>> {
  const describe = ({ packages }: HeadProgram) =>
    Promise.all(packages.map(({ name, version, hash, deb }) => debianPackage(name, version, hash, deb)));
  return {
    ...(newerCriu && { headCriu: { suite: NEWER_CRIU_SUITE, packages: await describe(newerCriu) } }),
    ...(dnsmasq && { headPackages: await describe(dnsmasq) }),
  };
}

function byPath(a: ManifestFile, b: ManifestFile): number {
  return a.path < b.path ? -1 : 1;
}

async function partSizes(parts: MediumParts, iso: string): Promise<Record<string, number>> {
  const size = async (file: string) => (await stat(file)).size;
  const sizes: Record<string, number> = { iso: await size(iso), root: await size(parts.root) };
  if (parts.addons !== undefined) sizes['addons'] = await size(parts.addons);
  for (const kernel of parts.kernels) {
    sizes[`kernel ${kernel.name}`] = await size(kernel.image);
    sizes[`initrd ${kernel.name}`] = await size(kernel.initrd);
    sizes[`modules ${kernel.name}`] = await size(kernel.modules);
  }
  return sizes;
}

/** Returns the checksums in the format that `sha256sum --check` reads. */
async function checksums(directory: string): Promise<string> {
  const names = globSync('**/*', { cwd: directory, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => path.relative(directory, path.join(entry.parentPath, entry.name)))
    .toSorted();
  const lines = await Promise.all(
    names.map(async (name) => `${await hashFile(path.join(directory, name))}  ${name}\n`),
  );
  return lines.join('');
}

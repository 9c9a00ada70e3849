// The last step of `plumpos release`, which puts the results of a build into a few files.
import { existsSync, globSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { chmod, copyFile, mkdir, mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { PassThrough } from 'node:stream';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { VERSION } from '#runtime/common/base/version.ts';
import { hashFile } from '../cache/hash-files.ts';
import { lock } from '../cache/lock.ts';
import { STAGING_PREFIX } from '../host/own-output.ts';
import { writeTarball } from '../host/pack-tree.ts';
import { HEAD_OUTPUTS, OUTPUTS } from '../plan/arch.ts';
import { RootTree } from '../plan/root-tree.ts';
import { type BuildContext, made } from './build-context.ts';

const { iso, manifest, sbom, checksums } = OUTPUTS.amd64;
const COPIED = [iso, ...HEAD_OUTPUTS, manifest, sbom];
const PXE_TARBALL = 'pxe.tar';
const SOURCES_TARBALL = 'sources.tar';
/** The checksums come last. */
export const RELEASE_FILES: readonly string[] = [...COPIED, PXE_TARBALL, SOURCES_TARBALL, checksums];

/** What PlumpOS is built from. The directories of the user's own inputs, and any key that she has left there, stay out. */
const OWN_SOURCES = [
  '{builder,node-runtime,rootfs,docs}/**/*',
  '{plumpos,.npmrc,LICENSE,README.md,CHANGELOG.md,package.json,package-lock.json,tsconfig.json}',
];
const NOT_A_SOURCE = /(^|\/)(final|node_modules)\/|\.(key|iso)(\.\w+)?$/;

/** @throws PlumpError PLUMP_INPUT unless the directory is missing, empty or an earlier release. */
export function checkReleaseDirectory(out: string): void {
  if (statSync(out, { throwIfNoEntry: false })?.isDirectory() !== true) return;
  const sums = globSync([checksums, `${STAGING_PREFIX}*/${checksums}`], { cwd: out });
  const isRelease = sums.some((name) => readFileSync(path.join(out, name), 'utf8').includes(`  ${PXE_TARBALL}\n`));
  const isOwn = (name: string) =>
    name === '.lock' || name.startsWith(STAGING_PREFIX) || (isRelease && RELEASE_FILES.includes(name));
  const foreign = readdirSync(out).find((name) => !isOwn(name));
  if (foreign !== undefined)
    throw new PlumpError('PLUMP_INPUT', `${path.join(out, foreign)} is not part of a release`, {
      hint: 'a release needs a directory of its own, so that nothing else is published with it; choose one with --out DIR',
    });
}

/** The files are staged and then renamed, so a failure leaves an earlier release as it was. */
export async function writeRelease(context: BuildContext): Promise<string> {
  const { out } = context.plan;
  await mkdir(out, { recursive: true });
  await using _lock = await lock(path.join(out, '.lock'), context);
  for (const name of globSync(`${STAGING_PREFIX}*`, { cwd: out })) await rm(path.join(out, name), { recursive: true });
  const staging = await mkdtemp(path.join(out, STAGING_PREFIX));
  try {
    await stage(context, staging);
    context.signal.throwIfAborted();
    for (const name of RELEASE_FILES) {
      await chmod(path.join(staging, name), 0o644);
      await rename(path.join(staging, name), path.join(out, name));
    }
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
  return 'always';
}

async function stage(context: BuildContext, staging: string): Promise<void> {
  const { root, list } = context.plan;
  const media = made(context, 'media');
  for (const name of COPIED) await copyFile(path.join(media, name), path.join(staging, name));
  const pack = (tree: RootTree, name: string) =>
    writeTarball(tree, list.epoch, new PassThrough(), path.join(staging, name));
  await pack(addFiles(new RootTree(), media, ['pxe/**/*'], ''), PXE_TARBALL);
  const sources = addFiles(new RootTree(), made(context, 'sources'), ['*'], 'sources/');
  await pack(addFiles(sources, root, OWN_SOURCES, `sources/plumpos-${VERSION}/`), SOURCES_TARBALL);
  const lines = [];
  for (const name of RELEASE_FILES.slice(0, -1)) lines.push(`${await hashFile(path.join(staging, name))}  ${name}\n`);
  await writeFile(path.join(staging, checksums), lines.join(''));
}

function addFiles(tree: RootTree, directory: string, patterns: readonly string[], prefix: string): RootTree {
  for (const name of globSync([...patterns], { cwd: directory })) {
    const source = path.join(directory, name);
    if (NOT_A_SOURCE.test(name) || !existsSync(source) || !statSync(source).isFile()) continue;
    const mode = (statSync(source).mode & 0o100) === 0 ? 0o644 : 0o755;
    tree.add(`${prefix}${name}`, { kind: 'file', mode, source, owner: 'plumpos' });
  }
  return tree;
}

// The last build step, which copies the results from the cache to the output directory.
import { constants, existsSync } from 'node:fs';
import { chmod, cp, mkdir, mkdtemp, readdir, rename, rm, rmdir, stat } from 'node:fs/promises';
import path from 'node:path';
import { lock } from '../cache/lock.ts';
import { STAGING_PREFIX } from '../host/own-output.ts';
import { type Arch, OUTPUTS } from '../plan/arch.ts';
import type { StepReport } from '../progress/build-progress.ts';
import { type BuildContext, made } from './build-context.ts';

/** The files are staged and then renamed, so old and new files are mixed only for as long as the renames take. */
export async function publish(context: BuildContext, report: StepReport): Promise<string | undefined> {
  const { plan, signal } = context;
  const media = made(context, 'media');
  const isNewDirectory = !existsSync(plan.out);
  await mkdir(plan.out, { recursive: true });
  try {
    await using _lock = await lock(path.join(plan.out, '.lock'), { signal, notice: (text) => report.notice(text) });
    const changed = !(await isPublished(media, plan.out));
    const parts = [
      ...(changed ? [{ from: media, under: '' }] : []),
      ...(context.sources === undefined ? [] : [{ from: context.sources, under: OUTPUTS[plan.options.arch].sources }]),
    ];
    if (parts.length > 0) await replaceAll(parts, plan.out, plan.options.arch, signal);
    return changed ? 'a new image' : undefined;
  } catch (error) {
    // If this build created the output directory, remove it again.
    if (isNewDirectory) await rmdir(plan.out).catch(() => {});
    throw error;
  }
}

/** A directory to copy to the subdirectory `under` of the output. If `under` is empty, its contents go to the top. */
interface Part {
  readonly from: string;
  readonly under: string;
}

async function replaceAll(parts: readonly Part[], out: string, arch: Arch, signal: AbortSignal): Promise<void> {
  for (const name of await readdir(out))
    if (name.startsWith(STAGING_PREFIX)) await rm(path.join(out, name), { recursive: true });
  const staging = await mkdtemp(path.join(out, STAGING_PREFIX));
  try {
    const options = { recursive: true, mode: constants.COPYFILE_FICLONE, preserveTimestamps: true };
    for (const { from, under } of parts) await cp(from, path.join(staging, under), options);
    signal.throwIfAborted();
    // Rename the checksum file last. Until then, the old and the staged one together list every file of a build.
    const { checksums, pxe } = OUTPUTS[arch];
    const names = (await readdir(staging))
      .map((name) => (name === 'pxe' ? pxe : name))
      .toSorted((a, b) => Number(a === checksums) - Number(b === checksums));
    for (const name of names) {
      if (name === pxe) await prepareTftpRoot(arch, staging, out);
      await rm(path.join(out, name), { recursive: true, force: true });
      await rename(path.join(staging, name), path.join(out, name));
    }
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
}

/** The TFTP root of the 32-bit image is inside that of the 64-bit image, and each build must keep the other's files. */
async function prepareTftpRoot(arch: Arch, staging: string, out: string): Promise<void> {
  const [outer, inner] = [path.join(out, OUTPUTS.amd64.pxe), path.join(out, OUTPUTS.i586.pxe)];
  if (arch === 'amd64') {
    if (existsSync(inner)) await rename(inner, path.join(staging, OUTPUTS.i586.pxe));
  } else if (!existsSync(outer)) {
    await mkdir(outer);
    await chmod(outer, 0o755);
  }
}

/** A copy keeps its original's time only to the millisecond, and may be rounded either way. */
const MTIME_TOLERANCE_MS = 2;

/** Checks whether the output is up to date. It compares sizes and times, because hashing would be slow. */
async function isPublished(media: string, out: string): Promise<boolean> {
  const files = await readdir(media, { recursive: true, withFileTypes: true });
  for (const file of files.filter((entry) => entry.isFile())) {
    const cached = path.join(file.parentPath, file.name);
    const [wanted, found] = await Promise.all([
      stat(cached),
      stat(path.join(out, path.relative(media, cached))).catch(() => undefined),
    ]);
    if (found?.size !== wanted.size || Math.abs(found.mtimeMs - wanted.mtimeMs) >= MTIME_TOLERANCE_MS) return false;
  }
  return true;
}

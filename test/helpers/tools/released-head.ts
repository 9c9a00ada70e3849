// Builds the image and the head programs of a released commit from this repository's history.
import { mkdirSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { execa } from 'execa';
import { cacheFolder } from '#builder/cache/cache-folder.ts';
import { StepCache } from '#builder/cache/step-cache.ts';
import { endsWithUs } from '#builder/host/ends-with-us.ts';

const root = path.resolve(import.meta.dirname, '../../..');

/** Returns the path of the commit's head.tar.zst, which is cached. */
export async function releasedHead(commit: string): Promise<string> {
  return path.join(await releasedBuild(commit), 'head.tar.zst');
}

/** Returns the commit's directory final/, which is cached. Its image has a key of its own. */
export async function releasedBuild(commit: string): Promise<string> {
  const { folder } = await new StepCache(cacheFolder(process.env)).result('released-build', { commit }, async (out) => {
    const source = path.join(out, 'source');
    mkdirSync(source);
    await execa('git', ['archive', commit], { cwd: root, buffer: false }).pipe('tar', ['-x', '-C', source]);
    const [program, ...args] = endsWithUs([path.join(source, 'plumpos'), 'build'], 'TERM');
    await execa(program, args, { cwd: source });
    renameSync(path.join(source, 'final'), path.join(out, 'final'));
    rmSync(source, { recursive: true });
  });
  return path.join(folder, 'final');
}

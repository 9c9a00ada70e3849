// Builds the image that tests and benchmarks run against.
import path from 'node:path';
import { execa } from 'execa';
import { PlumpError } from '#runtime/common/base/errors.ts';
import type { Io } from '#runtime/common/cli/verb.ts';
import type { Arch } from '../plan/arch.ts';

/**
 * Runs `plumpos build` in the repository, which writes to final/. Its output goes to standard error.
 * @throws PlumpError PLUMP_IMAGE if the build fails.
 */
export async function buildCurrentImage(root: string, io: Pick<Io, 'signal'>, arch: Arch = 'amd64'): Promise<void> {
  const build = await execa(path.join(root, 'plumpos'), ['build', '--arch', arch], {
    cwd: root,
    stdin: 'ignore',
    stdout: 2,
    stderr: 'inherit',
    reject: false,
    cancelSignal: io.signal,
    forceKillAfterDelay: 20_000,
  });
  if (build.exitCode !== 0) throw new PlumpError('PLUMP_IMAGE', 'building the image failed (see the output above)');
}

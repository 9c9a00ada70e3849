// Works around a race in mksquashfs, and verifies each image that it writes.
import { messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import type { Tools } from './tool-tree.ts';

/**
 * Duplicate detection in mksquashfs 4.5 to 4.7 reads fragments that another thread has not finished writing. This
 * silently corrupted every second image of the lab's Debian, and it saves only 0.6 % of the size.
 */
const SAFE_ARGS = ['-no-duplicates'];
/** The extra arguments for the retry. */
const ONE_THREAD = ['-processors', '1'];

/**
 * Creates a squashfs and reads all of it back, so that a corrupt image is never cached. Reading takes about a second.
 * @param make runs mksquashfs with the extra arguments. If the result is corrupt, it is retried once with one thread.
 * @throws PlumpError PLUMP_TOOL if the second result is also corrupt. Errors from `make` are passed on.
 */
export async function makeSound(
  tools: Pick<Tools, 'run'>,
  out: string,
  make: (extraArgs: readonly string[]) => Promise<unknown>,
  signal?: AbortSignal,
): Promise<void> {
  await make(SAFE_ARGS);
  if ((await readError(tools, out, signal)) === undefined) return;
  await make([...SAFE_ARGS, ...ONE_THREAD]);
  const remaining = await readError(tools, out, signal);
  if (remaining !== undefined)
    throw new PlumpError('PLUMP_TOOL', `mksquashfs wrote a damaged ${out} twice: ${remaining}`, {
      hint: 'check whether the disk is full or the RAM of this machine is faulty',
    });
}

/** Returns the read error, or undefined if the image is intact. Writing a pseudo file (-pf) reads every file. */
async function readError(tools: Pick<Tools, 'run'>, file: string, signal?: AbortSignal): Promise<string | undefined> {
  try {
    const args = ['-quiet', '-no-progress', '-pf', '/dev/null', file];
    await tools.run('unsquashfs', args, signal === undefined ? {} : { cancelSignal: signal });
    return undefined;
  } catch (error) {
    signal?.throwIfAborted();
    return messageOf(error);
  }
}

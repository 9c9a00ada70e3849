// Works around a race in mksquashfs, and verifies each image that it writes.
import { messageOf, PlumpError } from '#runtime/base/errors.ts';
import type { Tools } from './tool-tree.ts';

/**
 * Duplicate detection in mksquashfs 4.5 to 4.7 reads fragments that another thread has not finished writing. This
 * silently corrupted every second image of the lab's Debian, and it saves only 0.6 % of the size.
 */
const SOUND = ['-no-duplicates'];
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
  make: (more: readonly string[]) => Promise<unknown>,
  signal?: AbortSignal,
): Promise<void> {
  await make(SOUND);
  if ((await damage(tools, out, signal)) === undefined) return;
  await make([...SOUND, ...ONE_THREAD]);
  const left = await damage(tools, out, signal);
  if (left !== undefined)
    throw new PlumpError('PLUMP_TOOL', `mksquashfs wrote a damaged ${out} twice: ${left}`, {
      hint: 'check whether the disk is full or the RAM of this machine is faulty',
    });
}

/** Returns the read error, or undefined if the image is intact. Writing a pseudo file (-pf) reads every file. */
async function damage(tools: Pick<Tools, 'run'>, file: string, signal?: AbortSignal): Promise<string | undefined> {
  try {
    const words = ['-quiet', '-no-progress', '-pf', '/dev/null', file];
    await tools.run('unsquashfs', words, signal === undefined ? {} : { cancelSignal: signal });
    return undefined;
  } catch (error) {
    signal?.throwIfAborted();
    return messageOf(error);
  }
}

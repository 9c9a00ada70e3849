// Waits for two promises without abandoning one when the other fails.

/**
 * Like Promise.all, but waits for both even if one fails, so that later code does not run concurrently with it.
 * @throws the error of `first` if it failed, otherwise that of `second`.
 */
export async function settleBoth<A, B>(first: Promise<A>, second: Promise<B>): Promise<readonly [A, B]> {
  await Promise.allSettled([first, second]);
  return [await first, await second];
}

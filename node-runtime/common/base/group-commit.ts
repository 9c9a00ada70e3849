// Lets items share a slow commit.
import { SerialQueue } from './serial-queue.ts';

/**
 * Returns a function that resolves once its item is committed. Commits run one at a time, and each takes all items that
 * have arrived since the previous one began.
 * @param waitForMore delays each commit, which also takes the items that arrive meanwhile. It must not reject.
 */
export function groupCommit<T>(
  commit: (items: readonly T[]) => Promise<void>,
  waitForMore?: () => Promise<void>,
): (item: T) => Promise<void> {
  const queue = new SerialQueue();
  let next: { readonly items: T[]; readonly done: Promise<void> } | undefined;
  const run = async (items: readonly T[]) => {
    if (waitForMore !== undefined) await waitForMore();
    next = undefined;
    await commit(items);
  };
  return (item) => {
    const items = next?.items ?? [];
    items.push(item);
    next ??= { items, done: queue.run(() => run(items)) };
    return next.done;
  };
}

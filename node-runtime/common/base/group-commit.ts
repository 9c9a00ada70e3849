// Lets items share a slow commit.
import { SerialQueue } from './serial-queue.ts';

/**
 * Returns a function that resolves once its item is committed. Commits run one at a time, and each takes all items that
 * have arrived since the previous one began.
 */
export function groupCommit<T>(commit: (items: readonly T[]) => Promise<void>): (item: T) => Promise<void> {
  const queue = new SerialQueue();
  let next: { readonly items: T[]; readonly done: Promise<void> } | undefined;
  return (item) => {
    const items = next?.items ?? [];
    items.push(item);
    next ??= { items, done: queue.run(() => ((next = undefined), commit(items))) };
    return next.done;
  };
}

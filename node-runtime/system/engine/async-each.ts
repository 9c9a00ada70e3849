// The one function of the `async` package that node-ssdp uses.

type Done = (error?: Error | null) => void;

/** Starts `action` for all items, and calls `done` once: at the first error, or when all have finished. */
export function each<T>(items: readonly T[], action: (item: T, done: Done) => void, done: Done = () => {}): void {
  let remaining = items.length;
  if (remaining === 0) return done(null);
  for (const item of items)
    action(item, (error) => {
      if (remaining === 0) return;
      remaining = error ? 0 : remaining - 1;
      if (remaining === 0) done(error ?? null);
    });
}

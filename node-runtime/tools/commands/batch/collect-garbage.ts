// Keeps the memory of a long batch at the level of a short one.

/** A batch spends its time in system calls, and the optimising compilers would only add 15 MB as it goes on. */
const V8_FLAGS = ['--semi-space-growth-factor=1', '--no-maglev', '--no-turbofan', '--expose-gc'];

/**
 * Returns a function that collects the garbage at every `interval`th call, because V8 would rather grow its heap by
 * 50 MB. It does nothing on QuickJS, which frees garbage at once.
 */
export function garbageCollector(interval: number): () => void {
  if (!Object.hasOwn(process, 'getBuiltinModule')) return () => {};
  for (const flag of V8_FLAGS) process.getBuiltinModule('node:v8').setFlagsFromString(flag);
  let calls = 0;
  let collect: (() => void) | undefined;
  return () => {
    if (++calls % interval !== 0) return;
    collect ??= process.getBuiltinModule('node:vm').runInNewContext('gc') as () => void;
    collect();
  };
}

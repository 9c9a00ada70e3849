// Keeps the memory of a long batch at the level of a short one.

/** Each job leaves some 10 kB of garbage, and V8 would rather grow its heap by 50 MB than collect that. */
const JOBS_PER_COLLECTION = 100;

/** Returns a function to call after each job. It does nothing on QuickJS, which frees garbage at once. */
export function garbageCollector(): () => void {
  let jobs = 0;
  let collect: (() => void) | undefined;
  return () => {
    if (++jobs % JOBS_PER_COLLECTION !== 0 || !Object.hasOwn(process, 'getBuiltinModule')) return;
    collect ??= exposeCollector();
    collect();
  };
}

function exposeCollector(): () => void {
  const v8 = process.getBuiltinModule('node:v8');
  v8.setFlagsFromString('--semi-space-growth-factor=1');
  v8.setFlagsFromString('--expose-gc');
  return process.getBuiltinModule('node:vm').runInNewContext('gc') as () => void;
}

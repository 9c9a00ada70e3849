// Lets the quick tier inject each fault at some of the steps. `test all` injects it at all of them.
const STRIDE = Number(process.env['PLUMPOS_STRIDE'] ?? 1);
let calls = 0;

/** Returns every n-th step with its index. Each call begins one step later, so the faults together reach all steps. */
export function sampled<T>(steps: readonly T[]): [number, T][] {
  const offset = calls++ % Math.min(STRIDE, steps.length);
  return [...steps.entries()].filter(([index]) => index % STRIDE === offset);
}

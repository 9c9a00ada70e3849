// Seeded random data and mutations for fuzz tests.

import { seededRandom } from '#runtime/common/base/seeded-random.ts';

/** The random source of one run. Print `seed`, so that PLUMPOS_SEED=… can repeat the run. */
export interface Fuzz {
  readonly seed: number;
  readonly random: () => number;
  /** Returns a whole number from 0 up to, but excluding, the argument. */
  below(limit: number): number;
  bytes(length: number): Buffer;
  /** Returns a copy with a few bytes changed, truncated, duplicated or inserted. */
  mutate(bytes: Buffer): Buffer;
}

/** The default seed is fixed, so that a new finding cannot fail an unrelated change. `test full fuzz` uses a fresh one. */
const DEFAULT_SEED = 20_030_611;

/** Starts a fuzz run with the seed in PLUMPOS_SEED, or with the default one. */
export function startFuzz(): Fuzz {
  const seed = Number(process.env['PLUMPOS_SEED'] ?? DEFAULT_SEED);
  const random = seededRandom(seed);
  const below = (limit: number) => Math.floor(random() * limit);
  const bytes = (length: number) => Buffer.from(Array.from({ length }, () => below(256)));
  const mutate = (input: Buffer) => {
    let out = Buffer.from(input);
    for (let times = 1 + below(4); times > 0; times--) {
      const at = below(out.length + 1);
      const kind = below(5);
      if (kind === 0) out = out.subarray(0, at);
      else if (kind === 1) out = Buffer.concat([out.subarray(0, at), bytes(1 + below(8)), out.subarray(at)]);
      else if (kind === 2) out = Buffer.concat([out.subarray(0, at), out.subarray(Math.max(0, at - 1 - below(16)))]);
      else if (out.length > 0)
        out[at % out.length] = kind === 3 ? below(256) : (out[at % out.length] ?? 0) ^ (1 << below(8));
    }
    return out;
  };
  return { seed, random, below, bytes, mutate };
}

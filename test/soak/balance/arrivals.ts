// Generates the seeded sequence of job arrivals for `plumpos soak balance`.
import { seededRandom } from '#runtime/common/base/seeded-random.ts';
import { type JobPlan, type KindName, KINDS, placement } from '../migrate/kinds.ts';

/** Jobs that start together, `afterS` seconds after the previous arrival. */
export interface Arrival {
  readonly afterS: number;
  readonly jobs: readonly JobPlan[];
}

const AFTER_S = [3, 40] as const;
const BATCH_SIZE = [1, 4] as const;
/** CPU-bound jobs out of ten. The others mostly sleep. */
const BUSY_IN_TEN = 7;
const BUSY_TICKS = [100, 600] as const;
const OTHER_TICKS = [60, 240] as const;
const OTHERS = (Object.keys(KINDS) as KindName[]).filter((kind) => kind !== 'awk' && kind !== 'make');

/** Yields arrivals forever; the same seed gives the same sequence. */
export function* arrivals(seed: number): Generator<Arrival, never> {
  const random = seededRandom(seed);
  const between = ([min, max]: readonly [number, number]) => min + Math.floor(random() * (max - min + 1));
  const plan = (id: string): JobPlan => {
    const where = random() < 0.5 ? '--home' : '--best';
    if (random() * 10 < BUSY_IN_TEN) return { id, kind: 'awk', where, ticks: between(BUSY_TICKS) };
    const kind = OTHERS[Math.floor(random() * OTHERS.length)] as KindName;
    return { id, kind, where: placement(kind, where, 'head'), ticks: between(OTHER_TICKS) };
  };
  for (let nth = 0; ; ) {
    const afterS = between(AFTER_S);
    const jobs = Array.from({ length: between(BATCH_SIZE) }, () => plan(`b${++nth}`));
    yield { afterS, jobs };
  }
}

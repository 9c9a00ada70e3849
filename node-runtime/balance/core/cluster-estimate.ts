import { FIELD } from '../../model/load-message.ts';
import type { EntryTable } from './entry-table.ts';
import type { LoadView } from './load-view.ts';
import { capacity, type CpuDemand } from './slowness.ts';

/** What a member reckons of the whole cluster. A hint: good to a few percent, and wrong where members lie. */
export interface ClusterEstimate {
  /** There are so many. */
  readonly members: number;
  /** CPU wanted per reference CPU, over all members: 100 = one CPU-bound process each. */
  readonly mean: number;
  /**
   * The mean if those of the sample that have too much stood for nobody else; the same where all are known. They are talked about more than
   * others, so that thousands of members may seem twice as busy as they are, and jobs piled up by that may have no move left to get away.
   */
  readonly minMean: number;
  /** How many members are a job or more under the mean. */
  readonly under: number;
  /** How many are half a job or more under it: about so many look for work. */
  readonly seekers: number;
  /** Members that one of the sample stands for. */
  readonly scale: number;
  /** Work that is where the mean is exceeded by a job or more, above that mean. */
  readonly excess: number;
}

/**
 * Reckons the cluster from a sample: crowded members stand for themselves, the sample for all others. (Otherwise the one member
 * where everything was started would be counted as often as it is heard of, or not at all.)
 * @param members there are, this one included.
 */
export function estimateCluster(
  view: LoadView,
  own: CpuDemand,
  members: number,
  now: number,
  maxAgeMs: number,
): ClusterEstimate {
  const all = sum(view, now, maxAgeMs);
  const rest = Math.max(0, members - 1 - all.crowded);
  const scale = all.seen === 0 ? 0 : rest / all.seen;
  // Members of whom nothing is known yet are taken for idle ones like this.
  const ownCapacity = capacity(own);
  const restCapacity = all.seen === 0 ? rest * ownCapacity : scale * all.capacity;
  const work = own.work + all.crowdedWork + scale * all.work;
  const allCapacity = ownCapacity + all.crowdedCapacity + restCapacity;
  const mean = work / allCapacity;
  const each = Math.max(1, scale);
  const { under, seekers, excess, usualLoad } = sampleExtremes(view, now, maxAgeMs, mean);
  return {
    members,
    mean,
    minMean: mean - ((each - 1) * (all.work - usualLoad * all.capacity)) / allCapacity,
    scale: each,
    under: each * under,
    seekers: each * seekers,
    excess: each * excess + crowdedExcess(view.crowded, now, maxAgeMs, mean),
  };
}

interface Sum {
  work: number;
  capacity: number;
  seen: number;
  crowdedWork: number;
  crowdedCapacity: number;
  crowded: number;
}

function sum(view: LoadView, now: number, maxAgeMs: number): Sum {
  const all: Sum = { work: 0, capacity: 0, seen: 0, crowdedWork: 0, crowdedCapacity: 0, crowded: 0 };
  const { crowded, sample } = view;
  for (let slot = 0; slot < crowded.size; slot++) {
    if (crowded.memberAt(slot, now, maxAgeMs) === undefined) continue;
    all.crowded++;
    all.crowdedWork += crowded.get(slot, FIELD.work);
    all.crowdedCapacity += crowded.capacityAt(slot);
  }
  for (let slot = 0; slot < sample.size; slot++) {
    const member = sample.memberAt(slot, now, maxAgeMs);
    if (member === undefined || crowded.slotOf(member) >= 0) continue;
    all.seen++;
    all.work += sample.get(slot, FIELD.work);
    all.capacity += sample.capacityAt(slot);
  }
  return all;
}

/** `usualLoad`: the mean of those that have not too much. */
function sampleExtremes(
  { sample, crowded }: LoadView,
  now: number,
  maxAgeMs: number,
  mean: number,
): Pick<ClusterEstimate, 'under' | 'seekers' | 'excess'> & { readonly usualLoad: number } {
  const usual = { work: 0, capacity: 0 };
  let under = 0;
  let seekers = 0;
  let excess = 0;
  for (let slot = 0; slot < sample.size; slot++) {
    const member = sample.memberAt(slot, now, maxAgeMs);
    if (member === undefined || crowded.slotOf(member) >= 0) continue;
    const above = sample.get(slot, FIELD.work) - mean * sample.capacityAt(slot);
    if (above <= -100) under++;
    if (above <= -50) seekers++;
    if (above >= 100) excess += above;
    else {
      usual.work += sample.get(slot, FIELD.work);
      usual.capacity += sample.capacityAt(slot);
    }
  }
  return { under, seekers, excess, usualLoad: usual.capacity === 0 ? mean : usual.work / usual.capacity };
}

function crowdedExcess(crowded: EntryTable, now: number, maxAgeMs: number, mean: number): number {
  let excess = 0;
  for (let slot = 0; slot < crowded.size; slot++) {
    if (crowded.memberAt(slot, now, maxAgeMs) === undefined) continue;
    const above = crowded.get(slot, FIELD.work) - mean * crowded.capacityAt(slot);
    if (above >= 100) excess += above;
  }
  return excess;
}

// Estimates the load of the whole cluster from the entries that one member knows.
import { FIELD, type Handle } from '../../../../common/model/member/load-message.ts';
import type { EntryTable } from './entry-table.ts';
import type { LoadView } from './load-view.ts';
import { capacity, type CpuDemand } from './slowness.ts';

/** An estimate that is accurate to a few percent, unless members lie. */
export interface ClusterEstimate {
  readonly members: number;
  /** CPU demand per reference CPU over all members; 100 is one CPU-bound process each. */
  readonly mean: number;
  /**
   * The mean if overloaded members in the sample represented only themselves. It equals `mean` if all members are
   * known. Gossip favours overloaded members, so a cluster of thousands can seem twice as busy as it is, and jobs that
   * pile up because of that may have no migration left to get away.
   */
  readonly minMean: number;
  /** The number of members that are at least one job below the mean. */
  readonly under: number;
  /** The number of members that are at least half a job below the mean, and therefore look for work. */
  readonly seekers: number;
  /** The number of members that each entry of the sample represents. */
  readonly scale: number;
  /** The total work above the mean on members that exceed it by at least one job. */
  readonly excess: number;
}

/**
 * Estimates the cluster's load. The most crowded members represent only themselves, and the sample represents all
 * others. Otherwise a single member on which all jobs started would be counted either many times or not at all.
 * @param allMembers the number of members, including this one
 * @param ignored the members to leave out
 */
export function estimateCluster(
  view: LoadView,
  own: CpuDemand,
  allMembers: number,
  now: number,
  maxAgeMs: number,
  ignored?: ReadonlySet<Handle>,
): ClusterEstimate {
  const members = Math.max(1, allMembers - (ignored?.size ?? 0));
  const memberAt: MemberAt = (table, slot) => {
    const member = table.memberAt(slot, now, maxAgeMs);
    return member !== undefined && ignored?.has(member) === true ? undefined : member;
  };
  const totals = sum(view, memberAt);
  const rest = Math.max(0, members - 1 - totals.crowded);
  const scale = totals.seen === 0 ? 0 : rest / totals.seen;
  // Until any other member is known, assume that all are idle and as fast as this one.
  const ownCapacity = capacity(own);
  const restCapacity = totals.seen === 0 ? rest * ownCapacity : scale * totals.capacity;
  const work = own.work + totals.crowdedWork + scale * totals.work;
  const allCapacity = ownCapacity + totals.crowdedCapacity + restCapacity;
  const mean = work / allCapacity;
  const each = Math.max(1, scale);
  const { under, seekers, excess, usualLoad } = sampleExtremes(view, memberAt, mean);
  return {
    members,
    mean,
    minMean: mean - ((each - 1) * (totals.work - usualLoad * totals.capacity)) / allCapacity,
    scale: each,
    under: each * under,
    seekers: each * seekers,
    excess: each * excess + crowdedExcess(view.crowded, memberAt, mean),
  };
}

/** Returns the member in a slot of a table, or undefined if its entry does not count. */
type MemberAt = (table: EntryTable, slot: number) => Handle | undefined;

interface Sum {
  work: number;
  capacity: number;
  seen: number;
  crowdedWork: number;
  crowdedCapacity: number;
  crowded: number;
}

function sum(view: LoadView, memberAt: MemberAt): Sum {
  const totals: Sum = { work: 0, capacity: 0, seen: 0, crowdedWork: 0, crowdedCapacity: 0, crowded: 0 };
  const { crowded, sample } = view;
  for (const slot of crowded.usedSlots) {
    if (memberAt(crowded, slot) === undefined) continue;
    totals.crowded++;
    totals.crowdedWork += crowded.get(slot, FIELD.work);
    totals.crowdedCapacity += crowded.capacityAt(slot);
  }
  for (const slot of sample.usedSlots) {
    const member = memberAt(sample, slot);
    if (member === undefined || crowded.slotOf(member) >= 0) continue;
    totals.seen++;
    totals.work += sample.get(slot, FIELD.work);
    totals.capacity += sample.capacityAt(slot);
  }
  return totals;
}

/** Counts the outliers of the sample. `usualLoad` is the mean load of the members that are not overloaded. */
function sampleExtremes(
  { sample, crowded }: LoadView,
  memberAt: MemberAt,
  mean: number,
): Pick<ClusterEstimate, 'under' | 'seekers' | 'excess'> & { readonly usualLoad: number } {
  const usual = { work: 0, capacity: 0 };
  let under = 0;
  let seekers = 0;
  let excess = 0;
  for (const slot of sample.usedSlots) {
    const member = memberAt(sample, slot);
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

function crowdedExcess(crowded: EntryTable, memberAt: MemberAt, mean: number): number {
  let excess = 0;
  for (const slot of crowded.usedSlots) {
    if (memberAt(crowded, slot) === undefined) continue;
    const above = crowded.get(slot, FIELD.work) - mean * crowded.capacityAt(slot);
    if (above >= 100) excess += above;
  }
  return excess;
}

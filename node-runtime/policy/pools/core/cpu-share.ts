// Divides a member's CPU limit for guests among them.

/** A guest's CPU use in the last period and its share then, where 100 is one CPU. Either is missing for a new guest. */
export interface GuestUse {
  readonly used: number | undefined;
  readonly share: number | undefined;
}

/** A guest that uses this fraction of its share would use more if it could. */
const SATURATED = 0.8;
/** Use counts in these steps, so that the share changes rarely. The kernel refills a quota whenever it is written. */
const GRAIN = 5;

/** Returns the max-min fair share: the limit for each guest at which all of them together use `total`. */
export function cpuShare(total: number, guests: readonly GuestUse[]): number {
  const demands = guests.map(demandOf).toSorted((a, b) => (a < b ? -1 : Number(a > b)));
  let left = total;
  for (const [index, demand] of demands.entries()) {
    const share = left / (demands.length - index);
    if (demand >= share) return Math.max(1, Math.floor(share));
    left -= demand;
  }
  return total;
}

function demandOf({ used, share }: GuestUse): number {
  if (used === undefined || (share !== undefined && used >= SATURATED * share)) return Infinity;
  return Math.round(used / GRAIN) * GRAIN;
}

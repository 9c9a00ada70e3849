// Enlarges a target's reservation while the images arrive. Home's estimate is older than CRIU's freeze, and a job can
// allocate much memory in between.

/** The space for the images of one migration. */
export interface ImageReservation {
  bytes(): number;
  usedBytes(): number;
  /** Returns false if this member lacks the memory. */
  widen(bytes: number): boolean;
}

/** The reservation grows by more than is needed, so that not every further page enlarges it again. */
const HEADROOM = 9 / 8;

/** Returns a function to call before each image of one stream is stored. That function returns the reserved size. */
export function growOnDemand(reservation: ImageReservation): (size: number) => number {
  // This is an upper bound, because a page may replace one of an earlier round.
  let used = Infinity;
  let isRefused = false;
  return (size) => {
    if (!isRefused && used + size > reservation.bytes()) {
      used = reservation.usedBytes();
      const needed = used + size;
      if (needed > reservation.bytes())
        isRefused = !reservation.widen(Math.ceil(needed * HEADROOM)) && !reservation.widen(needed);
    }
    used += size;
    return reservation.bytes();
  };
}

// Places the members of the map, and the jobs around each of them. All lengths are in pixels.

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface MapLayout {
  readonly height: number;
  /** The centre of each member. */
  readonly centres: readonly Point[];
  /** The radius of the area that a member and its jobs may fill. */
  readonly radius: number;
  /** The radius of the member's own disc. */
  readonly disc: number;
  /** The first member is in the middle, and the others are around it. */
  readonly isRing: boolean;
}

const MAX_RADIUS = 260;
const MIN_RING_RADIUS = 76;
const MIN_RADIUS = 52;
const MIN_DISC = 31;
/** A small cluster scrolls before its members shrink below this radius. */
const COMFORTABLE_RADIUS = 56;
const MAX_COMFORTABLE_MEMBERS = 40;
const DOT_SIZES = [40, 32, 26, 22, 18, 15, 12, 10, 8, 6, 4];

/** Arranges the members in a ring if they fit, and otherwise in a grid that may be higher than `height`. */
export function layoutMembers(count: number, width: number, height: number): MapLayout {
  const sized = (radius: number) => ({ radius, disc: Math.max(MIN_DISC, Math.round(0.58 * radius)) });
  for (
    let radius = MAX_RADIUS;
    count > 3 && count <= MAX_COMFORTABLE_MEMBERS && radius >= MIN_RING_RADIUS;
    radius -= 4
  ) {
    const centres = ring(count, width, height, radius);
    if (areApart(centres, 2 * radius)) return { height, centres, isRing: true, ...sized(radius) };
  }
  const minRadius = count > MAX_COMFORTABLE_MEMBERS ? MIN_RADIUS : COMFORTABLE_RADIUS;
  const radiusWith = (columns: number) => Math.min(MAX_RADIUS, width / columns / 2);
  const maxColumns = Math.max(1, Math.min(count, Math.floor(width / (2 * minRadius))));
  let columns = Math.min(count <= 3 ? count : 1, maxColumns) || 1;
  while (columns < maxColumns && Math.ceil(count / columns) * 2 * radiusWith(columns) > height) columns++;
  const radius = radiusWith(columns);
  const centres = Array.from({ length: count }, (_, at) => ({
    x: Math.round((((at % columns) + 0.5) * width) / columns),
    y: Math.round((2 * Math.floor(at / columns) + 1) * radius),
  }));
  return { height: Math.ceil(count / columns) * 2 * radius, centres, isRing: false, ...sized(radius) };
}

/** Puts the first member in the middle, and the others at equal distances along an ellipse. */
function ring(count: number, width: number, height: number, radius: number): Point[] {
  const b = height / 2 - radius;
  const a = Math.min(width / 2 - radius, 2.4 * b);
  // With few members, a start at the side leaves the short axis free for the middle one.
  const start = count % 2 === 1 ? Math.PI / (count - 1) : 0;
  const steps = 720;
  const outline = Array.from({ length: steps + 1 }, (_, step) => {
    const angle = start + (2 * Math.PI * step) / steps;
    return { x: width / 2 + a * Math.sin(angle), y: height / 2 - b * Math.cos(angle) };
  });
  let length = 0;
  const lengths = outline.map((point, at) => (length += distance(point, outline[at - 1] ?? point)));
  const others = Array.from(
    { length: count - 1 },
    (_, at) => outline[lengths.findIndex((l) => l >= (at * length) / (count - 1))] as Point,
  );
  return [{ x: width / 2, y: height / 2 }, ...others].map(({ x, y }) => ({ x: Math.round(x), y: Math.round(y) }));
}

function areApart(points: readonly Point[], minDistance: number): boolean {
  return points.every((a, at) => points.slice(0, at).every((b) => distance(a, b) >= minDistance));
}

export function distance(a: Point, b: Point): number {
  return Math.hypot(a.x - b.x, a.y - b.y);
}

/** The places for jobs around a member, relative to its centre. */
export interface Orbit {
  readonly size: number;
  readonly places: readonly Point[];
}

/** Returns the orbits for each size of a job's dot, largest dots first. Places run clockwise from the top. */
export function orbitsOf({ radius, disc }: MapLayout): Orbit[] {
  return DOT_SIZES.filter((size) => size <= Math.max(12, radius / 5.5)).map((size) => {
    const pitch = 1.22 * size;
    const places: Point[] = [];
    for (let r = disc + 0.3 * size + pitch / 2; r + size / 2 <= radius - 1; r += pitch) {
      const count = Math.floor((2 * Math.PI * r) / pitch);
      for (let at = 0; at < count; at++)
        places.push({ x: r * Math.sin((2 * Math.PI * at) / count), y: -r * Math.cos((2 * Math.PI * at) / count) });
    }
    return { size, places };
  });
}

/** Gives each job a numbered place on its host, and keeps it there so that dots move only when jobs do. */
export class Seating {
  #seats = new Map<number, { readonly host: string; readonly seat: number }>();

  /** Returns each job's place by PID, and the number of places that each host needs. */
  assign(jobs: readonly { readonly pid: number; readonly host: string }[]) {
    const seats = new Map<number, { readonly host: string; readonly seat: number }>();
    const needed = new Map<string, number>();
    for (const [host, own] of Map.groupBy(jobs, (job) => job.host)) {
      const taken = new Set<number>();
      const seatless = own.filter(({ pid }) => {
        const before = this.#seats.get(pid);
        // A job far behind the others moves up, so that the dots can grow again.
        if (before?.host !== host || before.seat > own.length + 2) return true;
        seats.set(pid, before);
        taken.add(before.seat);
        return false;
      });
      let seat = 0;
      for (const { pid } of seatless) {
        while (taken.has(seat)) seat++;
        seats.set(pid, { host, seat: seat++ });
      }
      needed.set(host, Math.max(seat, ...taken) + 1);
    }
    this.#seats = seats;
    return { seats, needed };
  }
}

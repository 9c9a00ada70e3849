// Sets of addresses in a task's memory, as sorted lists of ranges that neither overlap nor touch.

/** The addresses from `start` up to, but not including, `end`. */
export type PageRange = readonly [start: number, end: number];
export type PageRanges = readonly PageRange[];

export const PAGE_BYTES = 4096;

export function sizeOf(ranges: PageRanges): number {
  return ranges.reduce((sum, range) => sum + range[1] - range[0], 0);
}

/** Adds a range that does not begin before any range of the list. */
export function append(ranges: PageRange[], range: PageRange): void {
  const last = ranges.at(-1);
  if (last === undefined || last[1] < range[0]) ranges.push(range);
  else if (last[1] < range[1]) ranges[ranges.length - 1] = [last[0], range[1]];
}

export function union(a: PageRanges, b: PageRanges): PageRanges {
  const all: PageRange[] = [];
  for (const range of [...a, ...b].sort((x, y) => x[0] - y[0])) append(all, range);
  return all;
}

/** Returns the addresses of `ranges` that are not in `removed`. */
export function subtract(ranges: PageRanges, removed: PageRanges): PageRanges {
  const rest: PageRange[] = [];
  let next = 0;
  for (const [first, end] of ranges) {
    let start = first;
    for (let cut = removed[next]; cut !== undefined && cut[0] < end; cut = removed[++next]) {
      if (cut[0] > start) rest.push([start, cut[0]]);
      start = Math.max(start, cut[1]);
      // This cut may also cover the following ranges.
      if (cut[1] >= end) break;
    }
    if (start < end) rest.push([start, end]);
  }
  return rest;
}

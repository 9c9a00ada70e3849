// Reads and prints the indexes of a job array, such as `0,6,16-32:4%2`.
import { MAX_ARRAY_JOBS } from '../../../common/model/job/submission.ts';
import { usage } from './getopt.ts';

/** Slurm's own maximum. */
const MAX_INDEX = 4_000_000;

export interface ArrayIndexes {
  /** In ascending order. */
  readonly indexes: readonly number[];
  readonly step: number;
  readonly maxRunning: number | undefined;
}

/** @throws PlumpError PLUMP_USAGE */
export function parseArray(text: string): ArrayIndexes {
  const invalid = (why: string) => usage(`Invalid job array specification '${text}': ${why}`);
  const [, list = '', maxRunning] = /^\[?([^%\]]*)\]?(?:%(\d+))?\]?$/.exec(text) ?? [];
  const indexes = new Set<number>();
  let step = 1;
  for (const range of list.split(',')) {
    const [, first, last = first, by = '1'] = /^(\d+)(?:-(\d+)(?::([1-9]\d*))?)?$/.exec(range) ?? [];
    if (first === undefined || Number(last) < Number(first)) throw invalid('write it as 0-15, 1,3,7, 0-15:4 or 0-15%4');
    if (Number(last) > MAX_INDEX) throw invalid(`the highest index is ${MAX_INDEX}`);
    step = Number(by);
    for (let index = Number(first); index <= Number(last); index += step)
      if (indexes.add(index).size > MAX_ARRAY_JOBS) throw invalid(`an array has at most ${MAX_ARRAY_JOBS} jobs`);
  }
  return {
    indexes: [...indexes].toSorted((a, b) => a - b),
    step: list.includes(',') ? 1 : step,
    maxRunning: Number(maxRunning) || undefined,
  };
}

/** Takes ascending indexes, and returns a text such as `1-3,7%2`. */
export function indexesText(indexes: readonly number[], maxRunning: number | undefined): string {
  const ranges: [first: number, last: number][] = [];
  for (const index of indexes) {
    const previous = ranges.at(-1);
    if (previous?.[1] === index - 1) previous[1] = index;
    else ranges.push([index, index]);
  }
  const list = ranges.map(([first, last]) => (first === last ? `${first}` : `${first}-${last}`)).join(',');
  return maxRunning === undefined ? list : `${list}%${maxRunning}`;
}

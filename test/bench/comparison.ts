// Measures PlumpOS and a peer in turns, and prints each figure with its range.
import { CAN_RUN_NATIVE } from '../helpers/lab/lab.ts';
import { hostText } from './host-text.ts';

export const RUNS_OPTION = { type: 'integer', min: 1, default: 3, help: 'number of repetitions' } as const;

export interface Comparison {
  readonly what: string;
  readonly unit: string;
  readonly goal: string;
  ours(): Promise<number>;
  peer(): Promise<number>;
}

export function printHeader(isNative = CAN_RUN_NATIVE): void {
  console.log(`host: ${hostText(isNative ? 'native lab' : undefined)}\n`);
  console.log('| Measured | PlumpOS | Peer | Ratio | Goal |\n|---|---|---|---|---|');
}

/** Prints one row. Each ratio is that of two consecutive measurements. */
export async function compare(runs: number, comparison: Comparison): Promise<void> {
  const pairs: (readonly [number, number])[] = [];
  while (pairs.length < runs) pairs.push([await comparison.ours(), await comparison.peer()]);
  printPairs(comparison, pairs);
}

export function printPairs(
  { what, unit, goal }: Omit<Comparison, 'ours' | 'peer'>,
  pairs: readonly (readonly [ours: number, peer: number])[],
): void {
  const columns = [
    withRange(pairs.map(([ours]) => ours)),
    withRange(pairs.map(([, peer]) => peer)),
    withRange(pairs.map(([ours, peer]) => ours / peer)),
  ];
  console.log(`| ${what}, in ${unit} | ${columns.join(' | ')} | ${goal} |`);
}

/** The median, followed by the minimum and the maximum. */
export function withRange(values: readonly number[]): string {
  const sorted = values.toSorted((a, b) => a - b).map((value) => Number(value.toPrecision(3)));
  return `${sorted[Math.floor(sorted.length / 2)]} (${sorted[0]} to ${sorted.at(-1)})`;
}

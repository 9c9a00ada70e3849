// The seconds that each stage has taken on two cores. They order the queue, and tell CI what still fits.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { cacheFolder } from '../cache/cache-folder.ts';
import type { StageTime } from '../progress/test-report.ts';

const FILE = path.join(import.meta.dirname, 'costs.json');
/** For a new test file. */
const DEFAULT_SECONDS = 30;

let table: Readonly<Record<string, number>> | undefined;

export function measuredCosts(): Readonly<Record<string, number>> {
  return (table ??= JSON.parse(readFileSync(FILE, 'utf8')) as Record<string, number>);
}

export function costOf(stage: string): number {
  return measuredCosts()[stage] ?? DEFAULT_SECONDS;
}

/** Replaces the costs of these stages. */
export function writeCosts(times: readonly StageTime[]): void {
  const costs = new Map(Object.entries(measuredCosts()));
  for (const { name, seconds } of times) costs.set(name, Math.ceil(seconds));
  const sorted = [...costs].toSorted(([a], [b]) => (a < b ? -1 : 1));
  writeFileSync(FILE, `${JSON.stringify(Object.fromEntries(sorted), undefined, 2)}\n`);
}

/** Without its kernel in the cache, the build of the 32-bit image takes longer than any stage. */
export function has32BitKernel(env: Readonly<Record<string, string | undefined>>): boolean {
  return existsSync(path.join(cacheFolder(env), 'steps/linux-i586.json'));
}

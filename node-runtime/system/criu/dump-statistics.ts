// Reads the timings that CRIU records in the stats-dump file of a dump.
import { readFileSync } from 'node:fs';
import { readFields } from './wire/protobuf.ts';

/** Two magic numbers and the length of the only entry. */
const HEADER_BYTES = 12;
/** Field numbers of stats_entry.dump, and of dump_stats_entry.freezing_time and frozen_time (stats.proto). */
const DUMP = 1;
const FREEZING = 1;
const FROZEN = 2;

/** Returns how many milliseconds the tasks were frozen during the dump, as measured by CRIU. */
export function readFrozenMs(images: string): number {
  const bytes = readFileSync(`${images}/stats-dump`).subarray(HEADER_BYTES);
  const dump = readFields(bytes).find((field) => field.number === DUMP)?.bytes ?? Buffer.alloc(0);
  const times = readFields(dump);
  const micros = (number: number) => Number(times.find((field) => field.number === number)?.value ?? 0n);
  return (micros(FREEZING) + micros(FROZEN)) / 1000;
}

// Works around CRIU issue 3162 (seen in 3.17.1 and 4.1.1): a periodic timerfd that has expired and has not been read
// is restored disarmed.
import { imageEntries } from './entries.ts';
import { type Field, readFields } from './protobuf.ts';

/** Field numbers of file_entry.tfd and of timerfd_entry (fdinfo.proto, timerfd.proto). */
const TIMER = 12;
const VALUE = [7, 8] as const;
const INTERVAL = [9, 10] as const;
const VALUE_NANOSECONDS = 8;

/**
 * Patches files.img in place so that each such timer has one nanosecond left. It then expires at once and keeps its
 * interval. Returns the number of patched timers.
 */
export function rearmTimers(image: Buffer): number {
  let repaired = 0;
  for (const entry of imageEntries(image)) {
    const timer = readFields(entry).find((field) => field.number === TIMER)?.bytes;
    if (!timer) continue;
    const fields = readFields(timer);
    const remaining = fields.find((field) => field.number === VALUE_NANOSECONDS);
    if (!isZero(fields, VALUE) || isZero(fields, INTERVAL) || !remaining) continue;
    // The varints 0 and 1 are both one byte long.
    timer[remaining.offset] = 1;
    repaired++;
  }
  return repaired;
}

function isZero(fields: readonly Field[], numbers: readonly number[]): boolean {
  return fields.every((field) => !numbers.includes(field.number) || field.value === 0n);
}

// The weekly hours in which an adaptive member takes guests, such as `mon-fri 18:00-08:00, sat-sun`.
import { type Decoded, type Decoder, integer, list, text, tuple } from '../../base/decoder.ts';
import { PlumpError } from '../../base/errors.ts';

/** Minutes since Monday 00:00. A period that runs over the end of the week has a `to` beyond it. */
export type Hours = readonly { readonly from: number; readonly to: number }[];

const DAYS = ['monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday', 'sunday'];
const MINUTE_MS = 60_000;
const DAY = 24 * 60;
const WEEK = 7 * DAY;
/** 1 January 1970 was a Thursday. */
const EPOCH_IN_WEEK = 3 * DAY;
const ZONE_WEEKS = 520;
const MAX_ZONE_CHANGES = 48;
const PERIOD = /^(?:([a-z]+)(?:-([a-z]+))?)? ?(?:([\d:]+)-([\d:]+))?$/;

/**
 * A time zone as its offsets from UTC, because a node has no time zone database. Each pair is a time in minutes since
 * 1970 and the offset in minutes that applies from then on. The empty list is the member's own time zone.
 */
export const decodeZone = list(tuple(integer(), integer(-DAY, DAY)), MAX_ZONE_CHANGES);
export type Zone = Decoded<typeof decodeZone>;

/** Accepts only the text of valid hours. */
export const decodeHours: Decoder<string> = (value, where) => {
  const hours = text({ max: 256, pattern: /^\P{Cc}*$/u })(value, where);
  parseHours(hours);
  return hours;
};

/** Parses `any`, or periods of the form `[DAY[-DAY]] [FROM-TO]` with commas. @throws PlumpError PLUMP_USAGE */
export function parseHours(hours: string): Hours {
  const normalised = hours
    .toLowerCase()
    .replace(/\s+/g, ' ')
    .replace(/ ?[-–] ?/g, '-');
  if (normalised.trim() === 'any') return [{ from: 0, to: WEEK }];
  const periods = normalised.split(',').map((period) => {
    const [whole, firstDay, lastDay = firstDay, from, to] = PERIOD.exec(period.trim()) ?? [];
    if (!whole) throw invalid(hours, `'${period.trim()}' is not a period`);
    return { period: whole, firstDay, lastDay, from, to };
  });
  return periods.flatMap(({ period, firstDay, lastDay, from, to }, index) => {
    const next = periods[index + 1];
    // In `mon, wed 8-12` and `mon 8-12, 14-18` the writer may mean one period or two.
    if (from === undefined && next?.from !== undefined)
      throw invalid(hours, `'${period}' needs its own times before '${next.period}'; a whole day is 0-24`);
    if (firstDay !== undefined && next !== undefined && next.firstDay === undefined)
      throw invalid(hours, `'${next.period}' needs its own days after '${period}'; every day is mon-sun`);
    const [first, last] = [dayOf(hours, firstDay ?? 'mon'), dayOf(hours, lastDay ?? 'sun')];
    const [start, end] = [minuteOf(hours, from ?? '0'), minuteOf(hours, to ?? '24')];
    if (start === end || start === DAY) throw invalid(hours, `'${period}' is empty; a whole day is 0-24`);
    return Array.from({ length: ((last - first + 7) % 7) + 1 }, (_, count) => {
      const midnight = ((first + count) % 7) * DAY;
      return { from: midnight + start, to: midnight + end + (end < start ? DAY : 0) };
    });
  });
}

/** @param wallMs milliseconds since 1970 */
export function isWithinHours(hours: Hours, zone: Zone, wallMs: number): boolean {
  const utc = Math.floor(wallMs / MINUTE_MS);
  const offset = (zone.findLast(([since]) => since <= utc) ?? zone[0])?.[1] ?? localOffset(utc);
  const minute = (utc + offset + EPOCH_IN_WEEK) % WEEK;
  return hours.some(({ from, to }) => (minute >= from && minute < to) || minute + WEEK < to);
}

/** Returns the time zone of this process with its changes in the ten years after `wallMs`. */
export function localZone(wallMs: number): Zone {
  const start = Math.floor(wallMs / MINUTE_MS);
  const zone: [number, number][] = [[start, localOffset(start)]];
  for (let week = 0; week < ZONE_WEEKS && zone.length < MAX_ZONE_CHANGES; week++) {
    let [before, after] = [start + week * WEEK, start + (week + 1) * WEEK];
    const offset = localOffset(after);
    if (offset === localOffset(before)) continue;
    while (after - before > 1) {
      const middle = Math.floor((before + after) / 2);
      if (localOffset(middle) === offset) after = middle;
      else before = middle;
    }
    zone.push([after, offset]);
  }
  return zone;
}

function localOffset(utcMinutes: number): number {
  return 0 - Math.round(new Date(utcMinutes * MINUTE_MS).getTimezoneOffset());
}

function dayOf(hours: string, name: string): number {
  const day = name.length < 2 ? -1 : DAYS.findIndex((known) => known.startsWith(name));
  if (day < 0) throw invalid(hours, `'${name}' is not a day`);
  return day;
}

function minuteOf(hours: string, time: string): number {
  const [, hour, minute = '0'] = /^(\d{1,2})(?::([0-5]\d))?$/.exec(time) ?? [];
  const total = 60 * Number(hour) + Number(minute);
  if (!(total <= DAY)) throw invalid(hours, `'${time}' is not a time from 00:00 to 24:00`);
  return total;
}

function invalid(hours: string, reason: string): PlumpError {
  return new PlumpError('PLUMP_USAGE', `cannot read the hours '${hours}': ${reason}`, {
    hint: "examples: 18:00-08:00, 'mon-fri 18-8, sat-sun', any",
  });
}

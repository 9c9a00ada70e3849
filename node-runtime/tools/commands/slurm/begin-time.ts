// Reads the value of --begin.
import { usage } from './getopt.ts';

const UNIT_SECONDS: Readonly<Record<string, number>> = {
  second: 1,
  minute: 60,
  hour: 3600,
  day: 86_400,
  week: 604_800,
};
const NAMED_HOURS: Readonly<Record<string, number>> = { midnight: 0, elevenses: 11, noon: 12, fika: 15, teatime: 16 };
const NAMED_DAYS: Readonly<Record<string, number>> = { today: 0, tomorrow: 1 };

/** Returns milliseconds since 1970. A time of day that has passed means tomorrow. @throws PlumpError PLUMP_USAGE */
export function parseBegin(text: string, now = new Date()): number {
  const typed = text.trim().toLowerCase();
  const relative = /^now(?:\s*\+\s*(\d{1,9})\s*(?:(second|minute|hour|day|week)s?)?)?$/.exec(typed);
  if (relative !== null)
    return now.getTime() + 1000 * Number(relative[1] ?? 0) * (UNIT_SECONDS[relative[2] ?? 'second'] ?? 1);
  const [, day, clock] = /^(\d{4}-\d\d-\d\d|\d\d\/\d\d\/\d\d|today|tomorrow)?(?:^|[t -]|$)(.+)?$/.exec(typed) ?? [];
  const [time, date] = [timeOfDay(clock ?? 'midnight'), dateOf(day ?? 'today', now)];
  if ((day ?? clock) === undefined || time === undefined || date === undefined)
    throw usage(`Invalid --begin specification '${text}': write it as now+2hours, 22:00 or 2026-12-31T22:00`);
  date.setHours(...time);
  if (day === undefined && date < now) date.setDate(date.getDate() + 1);
  return date.getTime();
}

function timeOfDay(text: string): [hours: number, minutes: number, seconds: number] | undefined {
  if (Object.hasOwn(NAMED_HOURS, text)) return [NAMED_HOURS[text] ?? 0, 0, 0];
  const [, hours, minutes, seconds = 0, half] = /^(\d\d?):([0-5]\d)(?::([0-5]\d))?\s*([ap]m)?$/.exec(text) ?? [];
  if (hours === undefined || Number(hours) > (half === undefined ? 23 : 12)) return undefined;
  const hour = half === undefined ? Number(hours) : (Number(hours) % 12) + 12 * Number(half === 'pm');
  return [hour, Number(minutes), Number(seconds)];
}

function dateOf(text: string, now: Date): Date | undefined {
  const offset = NAMED_DAYS[text];
  if (offset !== undefined) return new Date(now.getFullYear(), now.getMonth(), now.getDate() + offset);
  const [year = 0, month = 0, day = 0] = text
    .replace(/^(\d\d)\/(\d\d)\/(\d\d)$/, '20$3-$1-$2')
    .split('-')
    .map(Number);
  const date = new Date(year, month - 1, day);
  return date.getMonth() === month - 1 ? date : undefined;
}

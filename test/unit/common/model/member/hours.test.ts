// The hours of an adaptive member, as users write them and across time zones.
import { execFileSync } from 'node:child_process';
import test from 'ava';
import { isWithinHours, parseHours, type Zone } from '#runtime/common/model/member/hours.ts';

const UTC: Zone = [[0, 0]];
/** 4 January 2027 is a Monday. */
const at = (day: number, time: string) => Date.parse(`2027-01-${String(4 + day).padStart(2, '0')}T${time}Z`);
const [MON, TUE, FRI, SAT, SUN] = [0, 1, 4, 5, 6];

test('a night belongs to the day on which it begins, also across the end of the week', (t) => {
  const cases: readonly (readonly [string, number, string, boolean])[] = [
    ['mon-fri 18:00-08:00', MON, '07:59', false],
    ['mon-fri 18:00-08:00', MON, '17:59', false],
    ['mon-fri 18:00-08:00', MON, '18:00', true],
    ['mon-fri 18:00-08:00', TUE, '07:59', true],
    ['mon-fri 18:00-08:00', TUE, '08:00', false],
    ['mon-fri 18:00-08:00', SAT, '07:00', true],
    ['mon-fri 18:00-08:00', SAT, '19:00', false],
    ['22-6:30', MON, '06:29', true],
    ['22-6:30', MON, '06:30', false],
    ['Mon - Fri  18 – 8, Saturday-Sunday', SUN, '12:00', true],
    ['fri-mon', MON, '23:59', true],
    ['fri-mon', TUE, '00:00', false],
    ['12-13,20-0', FRI, '23:59', true],
    ['any', FRI, '12:00', true],
  ];
  for (const [hours, day, time, isWithin] of cases)
    t.is(isWithinHours(parseHours(hours), UTC, at(day, time)), isWithin, `${hours} on day ${day} at ${time}`);
});

test('hours that are wrong or ambiguous are refused with the cause', (t) => {
  const cases = {
    '': /'' is not a period/,
    '18': /'18' is not a period/,
    '6pm-8am': /is not a period/,
    '18-25': /'25' is not a time/,
    '8:60-9': /'8:60' is not a time/,
    '8-8': /is empty/,
    weekend: /'weekend' is not a day/,
    'mon,wed 8-12': /'mon' needs its own times/,
    'mon 8-12, 14-18': /'14-18' needs its own days/,
  };
  for (const [hours, message] of Object.entries(cases))
    t.throws(() => parseHours(hours), { code: 'PLUMP_USAGE', message }, hours);
});

test("a node follows the caller's daylight saving time for years", (t) => {
  const program = `import { localZone } from '${import.meta.resolve('#runtime/common/model/member/hours.ts')}';
    console.log(JSON.stringify(localZone(${at(MON, '00:00')})));`;
  const options = { env: { ...process.env, TZ: 'Europe/Berlin' }, encoding: 'utf8' } as const;
  const zone = JSON.parse(execFileSync(process.execPath, ['--input-type=module', '-e', program], options)) as Zone;
  const isOpen = (time: string, given = zone) => isWithinHours(parseHours('18-19'), given, Date.parse(time));
  t.deepEqual(zone[1], [Date.parse('2027-03-28T01:00Z') / 60_000, 120]);
  t.deepEqual(
    ['2027-02-01T17:30Z', '2033-07-01T16:30Z', '2033-07-01T17:30Z'].map((time) => isOpen(time)),
    [true, true, false],
  );
  t.true(isOpen('2027-02-01T18:30', []), "without a zone, the member's own applies");
});

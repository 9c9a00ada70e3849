import test from 'ava';
import { parseLinkLimits } from '#builder/lab/room/link-limits.ts';

test('a link has a rate, a round-trip time, both or neither', (t) => {
  t.deepEqual(parseLinkLimits('20mbit,3ms'), { bitsPerSecond: 20e6, roundTripMs: 3 });
  t.deepEqual(parseLinkLimits('0.2ms,1Gbit'), { bitsPerSecond: 1e9, roundTripMs: 0.2 });
  t.deepEqual(parseLinkLimits('64kbit'), { bitsPerSecond: 64_000, roundTripMs: 0 });
  t.deepEqual(parseLinkLimits('3ms'), { bitsPerSecond: 0, roundTripMs: 3 });
  t.is(parseLinkLimits('full'), undefined);
});

test('a bad limit for a link is refused with its reason', (t) => {
  const cases = [
    ['', /'' is neither a rate nor a time/],
    ['20', /'20' is neither/],
    ['20mbit,-3ms', /'-3ms' is neither/],
    ['1mbit,2mbit', /two rates/],
    ['1ms,2ms', /two times/],
    ['0mbit', /from 10kbit to 10gbit/],
    ['11gbit', /from 10kbit to 10gbit/],
    ['2001ms', /at most 2000ms/],
  ] as const;
  for (const [text, message] of cases) t.throws(() => parseLinkLimits(text), { code: 'PLUMP_USAGE', message });
});

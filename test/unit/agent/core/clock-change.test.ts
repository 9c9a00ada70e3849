import test from 'ava';
import { bestSample, clockChange } from '#runtime/agent/core/clock-change.ts';

const off = (offsetMs: number, roundTripMs = 1) => clockChange({ offsetMs, roundTripMs });

test('a clock that is a little off is slewed, one that is far off is set; after a long step the member comes back as another', (t) => {
  t.is(off(5), 'nothing');
  t.is(off(-100), 'slew');
  t.is(off(3000), 'step');
  t.is(off(-3 * 3_600_000), 'step anew');
  t.is(off(20 * 365 * 86_400_000), 'step anew');
});

test('a difference within what the answer took on its way is none; the fastest answer tells best', (t) => {
  t.is(off(400, 900), 'nothing');
  t.is(off(400, 100), 'slew');
  const samples = [
    { offsetMs: 400, roundTripMs: 900 },
    { offsetMs: 3, roundTripMs: 4 },
    { offsetMs: 50, roundTripMs: 110 },
  ];
  t.is(bestSample(samples)?.offsetMs, 3);
  t.is(bestSample([]), undefined);
});

import test from 'ava';
import { bestSample, clockChange } from '#runtime/agent/core/clock-change.ts';

const off = (offsetMs: number, roundTripMs = 1) => clockChange({ offsetMs, roundTripMs });

test('a small offset is slewed, a larger one is stepped, and a very large one also renews the key', (t) => {
  t.is(off(5), 'nothing');
  t.is(off(-100), 'slew');
  t.is(off(3000), 'step');
  t.is(off(-3 * 3_600_000), 'step anew');
  t.is(off(20 * 365 * 86_400_000), 'step anew');
});

test('an offset within the measurement error is ignored, and the fastest sample is used', (t) => {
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

import test from 'ava';
import { ByteBudget } from '#runtime/policy/balance/core/load/byte-budget.ts';
import { decayedUse, LoadMeter } from '#runtime/policy/balance/core/load/load-meter.ts';
import { betterOff, openMosixLoad, slowness } from '#runtime/policy/balance/core/load/slowness.ts';
import { wasStarved } from '#runtime/jobs/job/core/fair-share.ts';
import { PeerBackoff } from '#runtime/policy/balance/core/peer-backoff.ts';
import { BALANCE } from '#runtime/policy/balance/core/settings.ts';

test('load uses the openMosix unit: 100 is one CPU-bound process per CPU of standard speed', (t) => {
  t.is(openMosixLoad({ work: 100, cpus: 1, speed: 10_000 }), 100);
  t.is(openMosixLoad({ work: 400, cpus: 4, speed: 10_000 }), 100);
  t.is(openMosixLoad({ work: 100, cpus: 1, speed: 5000 }), 200);
});

test('the load for offloading rises slowly and falls at once; the MOSIX advertised load does the opposite', (t) => {
  const meter = new LoadMeter();
  meter.update(800);
  t.is(meter.mean, 300);
  t.is(meter.advertised, 800);
  meter.update(800);
  t.is(meter.mean, 487.5);
  meter.update(0);
  t.is(meter.mean, 0);
  t.is(meter.advertised, 700);
});

test('the openMosix hints change how the CPU use of a job decays', (t) => {
  t.is(decayedUse(100, 0, []), 75);
  t.is(decayedUse(100, 0, ['fastdecay']), 25);
  t.is(decayedUse(100, 0, ['slowdecay']), 93.8);
  const decay = { intervalS: 2, slow: 810, fast: 0 };
  t.is(Math.round(decayedUse(100, 0, ['slowdecay'], decay)), 90, 'the factor applies per two seconds');
  t.is(decayedUse(100, 50, ['fastdecay'], decay), 50);
  t.is(decayedUse(100, 0, ['nodecay']), 100);
  t.is(decayedUse(0, 10, ['cpujob']), 100);
  t.is(decayedUse(0, 100, ['iojob', 'fastdecay']), 18.75);
});

test('a faster CPU lowers slowness, but more idle CPUs do not', (t) => {
  t.is(slowness({ work: 100, cpus: 1, speed: 10_000 }), 100);
  t.is(slowness({ work: 100, cpus: 8, speed: 10_000 }), 100);
  t.is(slowness({ work: 100, cpus: 1, speed: 20_000 }), 50);
  t.is(slowness({ work: 400, cpus: 2, speed: 10_000 }), 200);
});

test('a job migrates only for a clear gain, and never where it would be sent back', (t) => {
  const pc = (work: number, speed = 10_000, cpus = 1) => ({ work, speed, cpus });
  t.true(betterOff(pc(200), pc(0), 100, BALANCE));
  t.true(betterOff(pc(500), pc(300), 100, BALANCE));
  t.false(betterOff(pc(200), pc(100), 100, BALANCE));
  t.false(betterOff(pc(500), pc(400), 100, BALANCE));
  t.true(betterOff(pc(100), pc(0, 20_000), 100, BALANCE), 'a lone job goes to a PC of twice the speed');
  t.false(betterOff(pc(100), pc(0, 10_500), 100, BALANCE), 'a few percent are not enough');
  t.true(betterOff(pc(200), pc(300, 10_000, 4), 100, BALANCE), 'the fourth CPU of four is free');
  t.false(betterOff(pc(100), pc(0, 10_000, 4), 100, BALANCE), 'four idle CPUs are no better than one');
  t.true(betterOff(pc(200), pc(0, 6000), 100, BALANCE), 'a shared CPU is left even for a slower idle one');
  t.true(betterOff(pc(500, 10_000, 4), pc(0), 100, BALANCE), 'the fifth job on four CPUs leaves');
  t.false(betterOff(pc(150), pc(0, 8500), 100, BALANCE), 'a lone job does not flee from background load');
});

test('the backoff for an unreliable member doubles with each failure and shrinks with each success', (t) => {
  const backoff = new PeerBackoff({ distrustMs: 5000, maxDistrustMs: 20_000 });
  t.true(backoff.allows(1, 0));
  backoff.failed(1, 0);
  t.false(backoff.allows(1, 4999));
  t.true(backoff.allows(1, 5000));
  backoff.failed(1, 5000);
  t.false(backoff.allows(1, 14_999));
  backoff.failed(1, 15_000);
  backoff.failed(1, 35_000);
  t.true(backoff.allows(1, 55_000), 'the backoff is capped');
  for (let i = 0; i < 3; i++) backoff.succeeded(1);
  backoff.failed(1, 100_000);
  t.true(backoff.allows(1, 105_000));
});

test('a runnable job is starved if it gets less than a quarter of its promised CPU time', (t) => {
  t.true(wasStarved(1, 0, 10, 0.25));
  t.true(wasStarved(1, 2.4, 10, 0.25));
  t.false(wasStarved(0.5, 2, 10, 0.25));
  t.false(wasStarved(1, 0, 0, 0.25), 'a sleeping job is not starved');
});

test('the byte budget limits the long-term rate and keeps a reserve', (t) => {
  const budget = new ByteBudget(1000, 1000, 0);
  let sent = 0;
  for (let now = 0; now <= 10_000; now += 10) if (budget.take(100, now)) sent += 100;
  t.is(sent, 11_000);
  t.true(new ByteBudget(1000, 1000, 0).take(400, 0, 600));
  t.false(new ByteBudget(1000, 1000, 0).take(401, 0, 600), 'the reserve is not used');
});

import test from 'ava';
import { hostRole } from '#runtime/jobs/home-services/core/host-role.ts';

test('a host on Wi-Fi exchanges no blocks, whatever the link of home', (t) => {
  for (const home of [{}, { wifi: true }, { linkMbit: 100 }]) t.is(hostRole({ wifi: true }, home), 'alone');
});

test('a wired host passes blocks on unless its NIC is slower than both that of home and a gigabit', (t) => {
  t.is(hostRole({ linkMbit: 100 }, { linkMbit: 1000 }), 'takes');
  t.is(hostRole({ linkMbit: 100 }, {}), 'takes');
  t.is(hostRole({ linkMbit: 100 }, { linkMbit: 100 }), 'passes');
  t.is(hostRole({ linkMbit: 100 }, { wifi: true }), 'passes');
  t.is(hostRole({ linkMbit: 1000 }, { linkMbit: 10_000 }), 'passes');
  t.is(hostRole({}, {}), 'passes');
});

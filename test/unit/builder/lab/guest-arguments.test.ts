import test from 'ava';
import { guestArguments } from '#builder/lab/guest-arguments.ts';

const host = {
  cpuinfo: 'flags\t\t: fpu tsc constant_tsc nonstop_tsc\nbogomips\t: 5187.96\n',
  sources: 'tsc hpet acpi_pm \n',
};

test('an emulated PC is told how fast the cycle counter of this machine goes', (t) => {
  t.is(guestArguments('tcg', host), 'tsc=reliable tsc_early_khz=2593980 norandmaps');
});

test('a counter that stops, that this machine does not trust or whose rate is not known is not used', (t) => {
  for (const other of [
    { cpuinfo: host.cpuinfo.replace('nonstop_tsc', '') },
    { sources: 'hpet acpi_pm \n' },
    { cpuinfo: host.cpuinfo.replace('bogomips', 'other') },
  ])
    t.is(guestArguments('tcg', { ...host, ...other }), 'tsc=unstable norandmaps');
});

test('with KVM programs lie at random addresses, as on any PC', (t) => {
  t.notRegex(guestArguments('kvm', host), /norandmaps/);
});

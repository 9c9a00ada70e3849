// Tests the warnings about the common drivers that a kernel lacks.
import test from 'ava';
import { checkDrivers } from '#runtime/common/model/kernel-needs.ts';

test('missing drivers are warnings that name their options, and an unknown kernel gets none', (t) => {
  const config = new Map([['E1000E', 'y']]);
  const findings = checkDrivers({ release: '6.12.0', config, modules: new Set() });
  t.deepEqual(
    findings.map(({ level, feature }) => `${level} ${feature}`),
    ['warning NIC drivers', 'warning USB drivers', 'warning disk drivers'],
  );
  t.true(findings[0].missing.includes('CONFIG_R8169'));
  t.false(findings[0].missing.includes('CONFIG_E1000E'));
  t.deepEqual(checkDrivers({ release: '6.12.0' }), []);
});

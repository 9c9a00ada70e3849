// Tests the minimum RAM that a build reports.
import test from 'ava';
import { MIN_RAM_BY_ARCH } from '#builder/plan/arch.ts';
import { minimumRam } from '#builder/plan/minimum-ram.ts';

const MB = 2 ** 20;

test('add-ons count twice for a network boot, and not for a CD or stick', (t) => {
  const { cd, pxe, uefi } = MIN_RAM_BY_ARCH.amd64;
  t.deepEqual(minimumRam('amd64', 45 * MB), { cd, pxe, uefi });
  t.deepEqual(minimumRam('amd64', 148 * MB), { cd, pxe: pxe + 200, uefi: uefi + 200 });
  t.deepEqual(minimumRam('i586', 6 * MB), MIN_RAM_BY_ARCH.i586);
});

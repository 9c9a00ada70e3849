// Inhibiting sleep while jobs or other PCs depend on this machine.
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { isOnBattery, StayAwake } from '#runtime/system/linux/stay-awake.ts';
import { VirtualClock } from '../../../helpers/common/virtual-clock.ts';

function laptop() {
  const clock = new VirtualClock();
  const state = { busy: false, onBattery: false, lock: '' };
  const awake = new StayAwake({
    busy: () => state.busy,
    isOnBattery: () => state.onBattery,
    openInhibitor: () => ({ hold: (what) => void (state.lock = what), [Symbol.dispose]: () => void (state.lock = '') }),
    clock,
  });
  const lockAfter = (ms: number, change: Partial<typeof state> = {}) => {
    Object.assign(state, change);
    clock.pass(ms);
    return state.lock;
  };
  return { awake, lockAfter };
}

test('sleep is inhibited while the machine is busy, and in the gaps between its jobs', (t) => {
  const { awake, lockAfter } = laptop();
  t.is(lockAfter(60_000), '');
  t.is(lockAfter(10_000, { busy: true }), 'sleep:handle-lid-switch');
  t.is(lockAfter(30_000, { busy: false }), 'sleep:handle-lid-switch');
  t.is(lockAfter(60_000), '');
  t.not(lockAfter(10_000, { busy: true }), '');
  awake[Symbol.dispose]();
  t.is(lockAfter(10_000), '');
});

test('the lid is ignored only on mains power', (t) => {
  const { lockAfter } = laptop();
  t.is(lockAfter(10_000, { busy: true, onBattery: true }), 'sleep');
  t.is(lockAfter(10_000, { onBattery: false }), 'sleep:handle-lid-switch');
  t.is(lockAfter(10_000, { onBattery: true }), 'sleep');
});

const battery = { type: 'Battery', status: 'Discharging' };
for (const [what, supplies, expected] of [
  ['a PC without a battery', [], false],
  ['a PC with a wireless mouse', [{ ...battery, scope: 'Device' }], false],
  ['an unplugged laptop', [battery, { type: 'Mains', online: '0' }], true],
  ['a laptop on a weak USB charger', [battery, { type: 'USB', online: '1' }], false],
] as const)
  test(`${what} is ${expected ? 'on battery' : 'on mains power'}`, (t) => {
    using sysfs = mkdtempDisposableSync(path.join(os.tmpdir(), 'plumpos-power-'));
    for (const [index, files] of supplies.entries()) {
      mkdirSync(`${sysfs.path}/${index}`);
      for (const [name, text] of Object.entries(files)) writeFileSync(`${sysfs.path}/${index}/${name}`, `${text}\n`);
    }
    t.is(isOnBattery(sysfs.path), expected);
  });

// What a member makes of its batteries and sensors, as sysfs reports them.
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { type Battery, Condition } from '#runtime/policy/power/core/condition.ts';
import { readBattery } from '#runtime/policy/power/linux/battery.ts';
import { readSensors } from '#runtime/policy/power/linux/sensors.ts';
import { folderWith } from '../../../../helpers/common/folder-with.ts';
import { VirtualClock } from '../../../../helpers/common/virtual-clock.ts';

function sysfs(t: ExecutionContext, devices: Record<string, Record<string, string | number>>): string {
  const files = Object.entries(devices).flatMap(([device, values]) =>
    Object.entries(values).map(([name, value]) => [`${device}/${name}`, `${value}\n`] as const),
  );
  const directory = folderWith(
    t,
    files.map(([file]) => file),
  );
  for (const [file, text] of files) writeFileSync(path.join(directory, file), text);
  return directory;
}

function laptop(isNode = true) {
  const clock = new VirtualClock();
  const state = { battery: undefined as Battery | undefined, celsius: 50, switchedOff: 0 };
  const condition = new Condition({
    isNode,
    clock,
    readBattery: () => state.battery,
    readSensors: () => [{ isCpu: true, celsius: state.celsius, criticalC: 100 }],
    switchOff: async () => state.switchedOff++,
    publish: () => {},
  });
  const after = (change: Partial<typeof state>, ms = 5000) => (Object.assign(state, change), clock.pass(ms), condition);
  return { state, after };
}

test("two batteries count together, and a mouse's not at all", (t) => {
  const directory = sysfs(t, {
    BAT0: { type: 'Battery', status: 'Discharging', energy_now: 1e6, energy_full: 20e6, power_now: 10e6 },
    BAT1: { type: 'Battery', status: 'Not charging', energy_now: 19e6, energy_full: 20e6, power_now: 0 },
    mouse: { type: 'Battery', scope: 'Device', status: 'Discharging', capacity: 1 },
  });
  t.deepEqual(readBattery(directory), { percent: 50, minutesLeft: 120 });
});

test('sensors that are not connected, impossible limits and disks are ignored', (t) => {
  const directory = sysfs(t, {
    'thermal/zone0': { type: 'acpitz', temp: 255_000 },
    'thermal/zone1': { type: 'acpitz', temp: 41_000, trip_point_0_type: 'critical', trip_point_0_temp: 20_800 },
    'hwmon/hwmon1': { name: 'coretemp', temp1_input: 55_400, temp1_crit: 100_000, temp2_input: 50_000 },
    'hwmon/hwmon2': { name: 'nvme', temp1_input: 84_000, temp1_crit: 85_000 },
  });
  t.deepEqual(readSensors(directory), [
    { isCpu: true, celsius: 55, criticalC: undefined },
    { isCpu: false, celsius: 41, criticalC: undefined },
  ]);
});

test("a laptop that throttles is limited only by ACPI's critical temperature", (t) => {
  const directory = sysfs(t, {
    'thermal/zone0': { type: 'acpitz', temp: 96_000, trip_point_0_type: 'critical', trip_point_0_temp: 128_000 },
    'hwmon/hwmon1': { name: 'coretemp', temp1_input: 96_000, temp1_crit: 100_000 },
  });
  t.deepEqual(
    readSensors(directory).map(({ criticalC }) => criticalC),
    [undefined, 128],
  );
});

test('a hot member keeps its guests, and takes new ones only when it has cooled by a margin', (t) => {
  const { after } = laptop();
  t.is(after({ celsius: 94 }).unfit, undefined);
  t.like(after({ celsius: 95 }), {
    unfit: 'takes no new guests at 95 C, near its critical 100 C',
    eviction: undefined,
  });
  t.truthy(after({ celsius: 91 }).unfit);
  t.is(after({ celsius: 89 }).unfit, undefined);
});

test('one empty reading does not switch a node off, but a worn battery that lasts minutes does, once', (t) => {
  const { after, state } = laptop();
  after({ battery: { percent: 0, minutesLeft: undefined } });
  after({ battery: { percent: 90, minutesLeft: 60 } }, 60_000);
  t.is(state.switchedOff, 0);
  after({ battery: { percent: 90, minutesLeft: 2 } }, 60_000);
  t.is(state.switchedOff, 1);
});

test("a head's battery changes nothing", (t) => {
  const { after, state } = laptop(false);
  t.is(after({ battery: { percent: 1, minutesLeft: 1 } }, 60_000).unfit, undefined);
  t.is(state.switchedOff, 0);
});

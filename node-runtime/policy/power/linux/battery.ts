// Reads the charge of a machine that runs on its battery.
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { readText } from '../../../system/linux/files/read-text.ts';
import { isOnBattery } from '../../../system/linux/stay-awake.ts';
import type { Battery } from '../core/condition.ts';

/** Returns undefined on mains power. @param sysfs replaced in tests */
export function readBattery(sysfs: string = '/sys/class/power_supply'): Battery | undefined {
  if (!isOnBattery(sysfs)) return undefined;
  const read = (supply: string, file: string) => readText(path.join(sysfs, supply, file)).trim();
  const batteries = readdirSync(sysfs).filter(
    (name) => read(name, 'type') === 'Battery' && read(name, 'scope') !== 'Device' && read(name, 'present') !== '0',
  );
  // A value that one battery lacks makes the sum NaN.
  const sum = (file: string) => batteries.reduce((total, name) => total + Math.abs(parseInt(read(name, file), 10)), 0);
  const known = (...values: number[]) => values.find((value) => Number.isFinite(value));
  const percent = known(
    (100 * sum('energy_now')) / sum('energy_full'),
    (100 * sum('charge_now')) / sum('charge_full'),
    sum('capacity') / batteries.length,
  );
  return {
    percent: percent === undefined ? undefined : Math.min(100, Math.round(percent)),
    minutesLeft: known((60 * sum('energy_now')) / sum('power_now'), (60 * sum('charge_now')) / sum('current_now')),
  };
}

// Answers other members' questions about this node's hardware.
import { existsSync, readdirSync } from 'node:fs';
import { PlumpError } from '../common/base/errors.ts';
import type { HardwareOps, Link } from '../common/model/member/hardware.ts';
import { migrationText } from '../common/display/migration-text.ts';
import { hotSensor } from '../policy/power/core/condition.ts';
import { readSensors } from '../policy/power/linux/sensors.ts';
import { readText } from '../system/linux/files/read-text.ts';
import { hardwareReport, hasHardwareReport } from '../system/linux/hardware-report.ts';
import type { JobsDeps } from './jobs/jobs-deps.ts';

const NICS = '/sys/class/net';
const MEMORY_CONTROLLERS = '/sys/devices/system/edac/mc';

export function nodeHardware({ migration }: Pick<JobsDeps, 'migration'>): HardwareOps {
  return {
    async hardware(withReport) {
      if (!hasHardwareReport())
        throw new PlumpError('PLUMP_REFUSED', 'it is a head, and only nodes tell their hardware');
      const sensors = readSensors();
      const hot = hotSensor(sensors);
      return {
        links: readdirSync(NICS).flatMap((name) => linkOf(name) ?? []),
        ...(sensors.length > 0 && { temperatureC: Math.max(...sensors.map(({ celsius }) => celsius)) }),
        ...(hot && { hotC: hot.celsius }),
        correctedErrors: correctedErrors(),
        ...(withReport && { report: await hardwareReport(migrationText(migration.status)) }),
      };
    },
  };
}

function correctedErrors(): number {
  const names = existsSync(MEMORY_CONTROLLERS) ? readdirSync(MEMORY_CONTROLLERS) : [];
  return names.reduce((sum, name) => sum + Number(readText(`${MEMORY_CONTROLLERS}/${name}/ce_count`)), 0);
}

function linkOf(name: string): Link | undefined {
  const read = (file: string) => readText(`${NICS}/${name}/${file}`).trim();
  const isWired = existsSync(`${NICS}/${name}/device`) && !existsSync(`${NICS}/${name}/phy80211`);
  if (!isWired || read('carrier') !== '1') return undefined;
  const total = (counter: string) =>
    Number(read(`statistics/rx_${counter}`)) + Number(read(`statistics/tx_${counter}`));
  const speedMbit = Number(read('speed'));
  const counts = { packets: total('packets'), errors: total('errors') };
  // The drivers of many USB adapters leave the field at "half", which no link of 1 Gbit/s or more uses.
  const isHalfDuplex = read('duplex') === 'half' && speedMbit > 0 && speedMbit < 1000;
  return { name, ...(speedMbit > 0 && { speedMbit }), isHalfDuplex, ...counts };
}

// Answers other members' questions about this node's hardware.
import { existsSync, readdirSync } from 'node:fs';
import { PlumpError } from '../common/base/errors.ts';
import type { HardwareOps, Link } from '../common/model/member/hardware.ts';
import { migrationText } from '../common/display/migration-text.ts';
import { readSensors } from '../policy/power/linux/sensors.ts';
import { readText } from '../system/linux/files/read-text.ts';
import { hardwareReport, hasHardwareReport } from '../system/linux/hardware-report.ts';
import type { JobsDeps } from './jobs/jobs-deps.ts';

const NICS = '/sys/class/net';

export function nodeHardware({ migration }: Pick<JobsDeps, 'migration'>): HardwareOps {
  return {
    async hardware(withReport) {
      if (!hasHardwareReport())
        throw new PlumpError('PLUMP_REFUSED', 'it is a head, and only nodes tell their hardware');
      const temperatures = readSensors().map(({ celsius }) => Math.round(celsius));
      return {
        links: readdirSync(NICS).flatMap((name) => linkOf(name) ?? []),
        ...(temperatures.length > 0 && { temperatureC: Math.max(...temperatures) }),
        ...(withReport && { report: await hardwareReport(migrationText(migration.status)) }),
      };
    },
  };
}

function linkOf(name: string): Link | undefined {
  const read = (file: string) => readText(`${NICS}/${name}/${file}`).trim();
  const isWired = existsSync(`${NICS}/${name}/device`) && !existsSync(`${NICS}/${name}/phy80211`);
  if (!isWired || read('carrier') !== '1') return undefined;
  const total = (counter: string) =>
    Number(read(`statistics/rx_${counter}`)) + Number(read(`statistics/tx_${counter}`));
  const speedMbit = Number(read('speed'));
  const counts = { packets: total('packets'), errors: total('errors') };
  return { name, ...(speedMbit > 0 && { speedMbit }), isHalfDuplex: read('duplex') === 'half', ...counts };
}

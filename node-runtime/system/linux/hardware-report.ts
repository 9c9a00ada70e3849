// Builds a node's hardware report from the part that the initrd has too, and from what only the agent knows.
import { existsSync } from 'node:fs';
import { withoutControls } from '../../common/base/controls.ts';
import { MAX_REPORT_LINES } from '../../common/model/member/hardware.ts';
import { logEntry, SECRET } from '../../common/model/member/report-fields.ts';
import { PATHS } from '../../common/model/paths.ts';
import { readText } from './files/read-text.ts';
import { runCommand } from './process/run-command.ts';

const SCRIPT = `${PATHS.run}/report.sh`;
const TIMEOUT_MS = 80_000;
const [LOG_LINES, MAX_LINE] = [15, 300];

/** Only the initrd of a node leaves the script. */
export function hasHardwareReport(): boolean {
  return existsSync(SCRIPT);
}

/** @param criu the result of the CRIU test */
export async function hardwareReport(criu: string): Promise<string[]> {
  const machine = await runCommand('sh', ['-c', `. ${SCRIPT} && hardware_report`], { timeoutMs: TIMEOUT_MS });
  const entries = readText(`${PATHS.run}/agent.log`)
    .split('\n')
    .map(logEntry)
    .filter((entry) => entry !== undefined);
  const log = entries.slice(-LOG_LINES).map((entry, i) => row(i === 0 ? 'agent' : '', entryText(entry)));
  const own = [row('CRIU', criu), ...log];
  const lines = [
    ...machine
      .trimEnd()
      .split('\n')
      .slice(0, MAX_REPORT_LINES - own.length),
    ...own,
  ];
  return lines.map((line) => withoutControls(line.replace(SECRET, '[secret]'), '?').slice(0, MAX_LINE));
}

function row(label: string, text: string): string {
  return `${label.padEnd(9)} ${text}`;
}

function entryText(entry: NonNullable<ReturnType<typeof logEntry>>): string {
  if (typeof entry === 'string') return entry;
  const { time, level: _level, service: _service, type, text, message, ...details } = entry;
  const rest = text === undefined ? Object.entries(details).map(([name, value]) => `${name}=${String(value)}`) : [];
  return [String(time).slice(11, 19), text ?? message ?? type ?? '(left out)', ...rest].join(' ');
}

// Writes the report of `plumpos stress`, and formats its summary for a terminal.
import { accessSync, constants, statSync } from 'node:fs';
import path from 'node:path';
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import { replaceFile } from '../../../system/linux/files/replace-file.ts';
import { tableText } from '../../../common/terminal/table.ts';
import { reportHtml, verdictOf } from './report.ts';
import type { StressResult } from './result.ts';

/** Checks the file before the test, which may take hours. @throws PlumpError PLUMP_INPUT if it cannot be written */
export function chooseReportFile(wanted: string | undefined, cwd: string, now: Date): string {
  const stamp = now.toISOString().slice(0, 19).replaceAll(/[-:]/g, '').replace('T', '-');
  const file = path.resolve(cwd, wanted ?? `plumpos-stress-${stamp}.html`);
  try {
    if (statSync(file, { throwIfNoEntry: false })?.isFile() === false) throw new Error('it is not a regular file');
    accessSync(path.dirname(file), constants.W_OK);
  } catch (cause) {
    throw new PlumpError('PLUMP_INPUT', `the report ${file} cannot be written: ${messageOf(cause)}`, {
      hint: 'plumpos stress --report FILE',
      cause,
    });
  }
  return file;
}

/** @throws PlumpError PLUMP_DISK */
export function writeReport(file: string, result: StressResult): void {
  const page = reportHtml(result);
  try {
    replaceFile(file, page);
  } catch (cause) {
    throw new PlumpError('PLUMP_DISK', `the report ${file} cannot be written: ${messageOf(cause)}`, { cause });
  }
}

export function resultText(result: StressResult): string {
  const rows = result.workloads.map(({ name, title, jobs, units, unit, speedup }) => {
    const count = (list: readonly { readonly workload?: string }[]) =>
      list.filter((one) => one.workload === name).length;
    const last = speedup.at(-1);
    const gain = last === undefined || last.members === 1 ? '-' : `${last.speedup.toFixed(2)} on ${last.members}`;
    return [title, `${jobs}`, `${units} ${unit}`, gain, `${count(result.migrations)}`, `${count(result.failures)}`];
  });
  const table = tableText([['WORKLOAD', 'JOBS', 'VERIFIED', 'SPEED-UP', 'MIGRATIONS', 'FAILURES'], ...rows]);
  return `${table}\n${verdictOf(result).join('. ')}\n`;
}

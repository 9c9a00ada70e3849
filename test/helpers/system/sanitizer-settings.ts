// Which programs run with ASan and UBSan, and where their reports go.
import { chmodSync, mkdirSync, readdirSync } from 'node:fs';

/** The programs that the part `sanitizers` asks for. */
export const SANITIZED: readonly string[] = process.env['PLUMPOS_SANITIZE']?.split(' ') ?? [];

/** What a limit on a program's memory must allow for the sanitizers themselves. */
export const SANITIZER_KB = SANITIZED.length === 0 ? 0 : 32_768;

/** The sanitizers write their reports to `found.PID` here, because the programs' stderr belongs to the job. */
export const REPORTS_DIRECTORY = '/tmp/plumpos-sanitizers';

/** Lists the reports so far, and makes sure that programs of all users can add one. */
export function sanitizerReports(): string[] {
  mkdirSync(REPORTS_DIRECTORY, { recursive: true });
  chmodSync(REPORTS_DIRECTORY, 0o777);
  return readdirSync(REPORTS_DIRECTORY);
}

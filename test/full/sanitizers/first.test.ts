// Runs before the integration tests of this part, and builds their programs.
import { readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { nativePrograms } from '../../helpers/system/member-programs.ts';
import { REPORTS_DIRECTORY, SANITIZED, sanitizerReports } from '../../helpers/system/sanitizer-settings.ts';

test('the programs under test contain both sanitizers', async (t) => {
  rmSync(REPORTS_DIRECTORY, { recursive: true, force: true });
  sanitizerReports();
  const directory = await nativePrograms();
  for (const name of SANITIZED) {
    const program = readFileSync(path.join(directory, name));
    t.true(program.includes('__asan_report_load') && program.includes('__ubsan_handle_'), name);
  }
});

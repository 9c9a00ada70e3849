// Which files of its command a sweep watches, and what counts as an edit.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { programsOf, ProgramVersions } from '#runtime/tools/commands/sweeps/program-versions.ts';
import { programsIn, sweepRow, sweepView } from '#runtime/tools/client/store/sweep-rows.ts';
import { reopenSweep } from '#runtime/tools/commands/sweeps/retry-sweep.ts';
import { closeSweep, endSweep } from '#runtime/tools/commands/sweeps/sweep-end.ts';
import { editNotices } from '#runtime/common/display/sweep-text.ts';
import { storeWithSweeps } from '../../../../helpers/tools/sweep-store.ts';

function project(t: ExecutionContext): string {
  const directory = mkdtempSync(path.join(os.tmpdir(), 'plumpos-programs-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  for (const name of ['sim', 'job', 'fit.py', 'data'])
    writeFileSync(path.join(directory, name), 'old', { mode: name === 'sim' ? 0o755 : 0o644 });
  return directory;
}

test('programs and scripts are watched, and data and outputs are not', (t) => {
  const directory = project(t);
  for (const [command, watched] of [
    ['sim {} ~/data', 'sim'],
    ['A=1 timeout 5 "$HOME/sim" {} >>~/fit.py', 'sim'],
    ['sh -e ~/job {} | python3 -W ignore ~/fit.py', 'job fit.py'],
    [`nice -n 5 sh -c 'sim "$1" | awk -f ~/job' sh {}`, 'sim'],
    ['sim f(x) {}', 'sim'],
    ['for s in ~/sim ~/fit.py; do $s {}; done', 'sim fit.py'],
    ['bash <<E\nsim {}\nE', 'sim'],
    ['{} ~/missing.sh', ''],
  ] as const) {
    const programs = programsOf(command, { HOME: directory, PATH: directory });
    t.is(programs.map(({ file }) => path.basename(file)).join(' '), watched, command);
  }
});

test('only another content is an edit, also if it came while the sweep was interrupted', (t) => {
  const file = path.join(project(t), 'sim');
  const before = new ProgramVersions(programsOf(file, {}));
  writeFileSync(file, 'old');
  before.check(1);
  writeFileSync(file, 'new');
  const after = new ProgramVersions(before.programs);
  for (const seq of [2, 3]) after.check(seq);
  t.deepEqual(after.programs[0]?.editedFrom, [2]);
});

for (const [when, laterJobs, ranges] of [
  ['after', [], ['for the retried jobs from job 2 on']],
  ['during', [4], ['from job 4 on', 'for the retried jobs from job 2 on']],
] as const)
  test(`a retry has its own notice about an edit ${when} the first run`, (t) => {
    const store = storeWithSweeps(t, 1);
    const file = path.join(project(t), 'sim');
    const run = (versions: ProgramVersions, jobs: readonly number[]) => {
      for (const seq of jobs) versions.check(seq);
      store.run('UPDATE sweeps SET programs = ?', JSON.stringify(versions.programs));
    };
    const submitted = programsOf(file, {});
    writeFileSync(file, 'new');
    run(new ProgramVersions(submitted), laterJobs);
    endSweep(store, 1, { state: 'failed', status: 3 });
    closeSweep(store, 1);
    reopenSweep(store, 1);
    run(new ProgramVersions(programsIn(sweepRow(store, 1))), [2, 3]);
    t.deepEqual(
      editNotices(sweepView(sweepRow(store, 1))),
      ranges.map((range) => `${file} was edited, and the new version ran ${range}`),
    );
  });

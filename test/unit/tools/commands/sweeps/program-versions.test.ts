// Which files of its command a sweep watches, and what counts as an edit.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { programsOf, ProgramVersions } from '#runtime/tools/commands/sweeps/program-versions.ts';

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

// Renders docs/migration.md from the rows in migration-rows.ts.
import path from 'node:path';
import type { MigrationRow } from './migration-files.ts';
import type { MigrationChapter } from './migration-rows.ts';

const HEAD = `# What can migrate

A job moves as a whole, with all its processes, memory, open files and connections. PlumpOS checks for anything that
cannot move before it freezes the job. \`plumpos ps --why\` prints one line per reason, and \`plumpos migrate\` refuses
with the same text:

    $ plumpos ps --why
    PID   HOST  WHY                                                   COMMAND
    4711  n1    can move to n2, n3                                    awk BEGIN {…
    4711  n1    cantmove: not enough memory on n4: 90 MB are wanted…  awk BEGIN {…
    4712  n1    cantmove: device /dev/snd/pcmC0D0p (play, pid 4712)   play song

With \`--json\`, the job's own reasons are in \`why\` and those of the other members in \`members\`.
[migration-protocol.md](migration-protocol.md) describes the steps of a migration.

This page is generated from \`test/helpers/migration-rows.ts\`. The last column links to the test for each row; "not
tested" means that it should move but has no test. The openMosix column comes from its HOWTO and talks, and is empty
where they do not say.

## Limits

- A job keeps running while most of its memory is copied ([measured](benchmarks.md#migration)). It stands still for its
  shared memory, and for all of its memory if [pre-copy](migration-protocol.md#pre-copy) cannot keep up or is not possible.
- The device numbers that \`stat\` reports change with a migration. A walk that stays on one file system, such as
  \`tar --one-file-system\` or \`find -xdev\`, would then skip directories, so a job does not move while it holds a directory
  that it has read from. That does not protect a program that closes each directory before it enters the next, as
  \`cp -x\` and \`rsync -x\` do, or one that compares a file with a device number that it has stored. Start those with \`--nomig\`.
- If a dump fails despite the checks, the job continues where it is.
- Killing CRIU with SIGKILL during a dump [occasionally](soak.md#cases-by-fault) ends the job with SIGTRAP, because a
  task briefly runs CRIU's code and only CRIU can restore its registers. The agent kills only a dump that hangs, and the
  OOM killer spares it.
`;

/** Returns the page. `fileOf` maps a test title to its file, relative to the repository root. */
export function migrationPage(
  chapters: readonly MigrationChapter[],
  fileOf: (title: string) => string | undefined,
): string {
  const tables = chapters.map(({ title, rows }) =>
    [
      `## ${title}\n`,
      '| What | Moves | Notes, or the reason given | openMosix | Test |',
      '|---|---|---|---|---|',
      ...rows.map((row) => line(row, fileOf)),
      '',
    ].join('\n'),
  );
  return [HEAD, ...tables].join('\n');
}

function line(row: MigrationRow, fileOf: (title: string) => string | undefined): string {
  const file = row.test === undefined ? undefined : fileOf(row.test);
  const moves = row.moves === 'yes' && file === undefined ? 'not tested' : row.moves;
  const shown = file === undefined ? '' : `[${path.basename(file, '.test.ts')}](../${file})`;
  return `| ${[row.what, moves === 'no' ? '**no**' : moves, row.how, row.openMosix, shown].join(' | ')} |`;
}

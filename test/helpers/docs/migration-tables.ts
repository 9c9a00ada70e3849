// Renders migration-rows.ts as the tables in docs/reference/what-can-migrate.md and docs/reference/openmosix.md.
import type { MigrationRow } from './migration-files.ts';
import type { MigrationChapter } from './migration-rows.ts';

/** Returns, for each chapter, a table of what moves and a list of what does not. */
export function limitsTables(chapters: readonly MigrationChapter[]): string {
  const sections = chapters.map(({ title, rows }) => {
    const cells = rows.filter(({ obstacle }) => !obstacle).map((row) => [row.what, verdict(row), row.how]);
    const items = rows.filter(({ obstacle }) => obstacle).map(({ what, how }) => `- ${what}${how && `; ${how}`}`);
    return [`### ${title}`, table(['What', 'Moves', 'Notes'], cells), 'What does not move:', items.join('\n')];
  });
  return sections.flat().join('\n\n');
}

/** Returns a table of the rows about which openMosix's documents say something. */
export function openMosixTable(chapters: readonly MigrationChapter[]): string {
  const known = chapters.flatMap(({ rows }) => rows).filter((row) => row.openMosix !== '');
  const cells = known.map((row) => [row.what, row.openMosix, verdict(row)]);
  return table(['What', 'openMosix, by its HOWTO and talks', 'In a job'], cells);
}

function verdict({ obstacle, test }: MigrationRow): string {
  if (obstacle !== undefined) return '**no**';
  return test === undefined ? 'not tested' : 'yes';
}

function table(titles: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`;
  return [line(titles), `|${'---|'.repeat(titles.length)}`, ...rows.map(line)].join('\n');
}

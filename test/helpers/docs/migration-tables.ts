// Renders the rows of migration-rows.ts as the tables in docs/limits.md and docs/openmosix.md.
import type { MigrationRow } from './migration-files.ts';
import type { MigrationChapter } from './migration-rows.ts';

/** Returns one table for each chapter, with what moves and why the rest does not. */
export function limitsTables(chapters: readonly MigrationChapter[]): string {
  const tables = chapters.map(({ title, rows }) => {
    const cells = rows.map((row) => [row.what, verdict(row), row.how]);
    return `### ${title}\n\n${table(['What', 'Moves', 'Notes, or the reason given'], cells)}`;
  });
  return tables.join('\n\n');
}

/** Returns a table of the rows about which openMosix's documents say something. */
export function openMosixTable(chapters: readonly MigrationChapter[]): string {
  const known = chapters.flatMap(({ rows }) => rows).filter((row) => row.openMosix !== '');
  const cells = known.map((row) => [row.what, row.openMosix, verdict(row)]);
  return table(['What', 'openMosix, by its HOWTO and talks', 'In a job'], cells);
}

function verdict({ moves, test }: MigrationRow): string {
  if (moves === 'no') return '**no**';
  return test === undefined ? 'not tested' : 'yes';
}

function table(titles: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`;
  return [line(titles), `|${'---|'.repeat(titles.length)}`, ...rows.map(line)].join('\n');
}

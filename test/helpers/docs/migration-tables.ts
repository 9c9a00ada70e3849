// Renders migration-rows.ts and the kinds of obstacle as the tables in docs/reference/what-can-migrate.md and
// docs/reference/openmosix.md.
import { JOB_KINDS } from '#runtime/common/model/obstacles/job-kinds.ts';
import type { KindRow } from '#runtime/common/model/obstacles/kind.ts';
import { MEMBER_KINDS } from '#runtime/common/model/obstacles/member-kinds.ts';
import type { MigrationRow } from './migration-files.ts';
import type { MigrationChapter } from './migration-rows.ts';

const PASSES = { surely: 'yes', often: 'often', never: 'no' };

/** Returns a table of what moves for each chapter, and then the tables of obstacles. */
export function limitsTables(chapters: readonly MigrationChapter[]): string {
  const tables = chapters.map(({ title, rows }) => {
    const cells = rows.filter(({ obstacle }) => !obstacle).map((row) => [row.what, verdict(row), row.how]);
    return `### ${title}\n\n${table(['What', 'Moves', 'Notes'], cells)}`;
  });
  const all = chapters.flatMap(({ rows }) => rows);
  return [
    ...tables,
    `### Obstacles in a job\n\n${obstacleTable(JOB_KINDS, all)}`,
    `### Obstacles on a member\n\n${obstacleTable(MEMBER_KINDS, all)}`,
  ].join('\n\n');
}

function obstacleTable(kinds: Readonly<Record<string, KindRow>>, rows: readonly MigrationRow[]): string {
  const cells = Object.entries(kinds).map(([kind, { text, passes, remedy = '' }]) => [
    `\`${text.replace(/\{(\w+)\}/g, (_, name) => name.toUpperCase())}\``,
    rows.flatMap(({ obstacle, what, how }) => (obstacle === kind ? what + (how && ` (${how})`) : [])).join('; '),
    PASSES[passes ?? 'never'],
    remedy.replace(/(?<!\w)'(.+?)'/g, '`$1`'),
  ]);
  return table(['Reason', 'Example', 'Passes by itself', 'Remedy'], cells);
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

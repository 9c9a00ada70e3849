// Renders the chart of `plumpos mon` as lines of text.
import { withoutControls } from '../../../common/base/controls.ts';
import { type BarKind, loadBars, type PictureSize } from '../../../common/display/load-bars.ts';
import { isLiving, type NodeView } from '../../../common/model/member/member.ts';
import { STANDARD_SPEED } from '../../../common/model/cpu/speed.ts';

/** The display state that the keys change. */
export interface MonView {
  readonly kind: BarKind;
  /** Whether to show members that are dead or have left. */
  readonly dead: boolean;
  readonly totals: boolean;
  /** The scroll position: the number of members skipped at the top. */
  readonly from: number;
}

/** The data that the chart shows. */
export interface MonData {
  readonly nodes: readonly NodeView[];
  /** One line per migration, the latest last. */
  readonly moves: readonly string[];
  /** The error that keeps the data from being refreshed. */
  readonly trouble?: string | undefined;
}

const TITLES: Readonly<Record<BarKind, string>> = {
  load: 'Load (100: one job per standard CPU)',
  speed: 'Speed of a CPU (10000: the reference)',
  memory: 'Memory used (#) and free (+), MB',
  utilisation: 'CPU time wanted',
};
const KEYS = 'l load  s speed  m memory  u utilisation  d dead  t totals  q quit';
/** How many migrations are shown if there is space, and if the members need the space. */
const MAX_MOVES = 8;
const MIN_MOVES = 3;
/** The minimum window heights for the key legend and for the migrations. */
const ROWS_FOR_KEYS = 4;
const ROWS_FOR_MOVES = 10;

/**
 * Renders one bar per member, the latest migrations and the key legend, as exactly `rows` lines of at most `columns`
 * characters. If `rows` is infinite, it returns as many lines as needed and omits the legend.
 */
export function monPicture(data: MonData, view: MonView, { columns, rows }: PictureSize): string[] {
  const nodes = view.dead ? data.nodes : data.nodes.filter(isLiving);
  const head = [headLine(data, view.kind, columns)];
  const foot = rows >= ROWS_FOR_KEYS && Number.isFinite(rows) ? [KEYS] : [];
  const totals = view.totals && rows >= ROWS_FOR_KEYS ? [totalsLine(nodes)] : [];
  const free = rows - head.length - foot.length - totals.length;
  const moves = moveLines(data.moves, rows, free - nodes.length);
  const bars = loadBars(nodes, view.kind, { columns, rows: free - moves.length }, view.from);
  const empty = Number.isFinite(rows) ? Math.max(0, free - moves.length - bars.length) : 0;
  const lines = [...head, ...bars, ...totals, ...Array<string>(empty).fill(''), ...moves, ...foot];
  return lines.slice(0, rows).map((line) => line.slice(0, columns).trimEnd());
}

/** Returns the title and the member count or error. In a narrow window only the error or the title remains. */
function headLine({ nodes, trouble }: MonData, kind: BarKind, columns: number): string {
  const living = nodes.filter(isLiving).length;
  const dead = nodes.filter(({ state }) => state === 'dead').length;
  const count = `${living} member${living === 1 ? '' : 's'}${dead > 0 ? `, ${dead} dead` : ''}`;
  const right = trouble ?? count;
  const gap = columns - TITLES[kind].length - right.length;
  if (gap >= 2) return `${TITLES[kind]}${' '.repeat(gap)}${right}`;
  return trouble ?? TITLES[kind];
}

function totalsLine(nodes: readonly NodeView[]): string {
  const living = nodes.filter(isLiving);
  const sum = (of: (node: NodeView) => number) => living.reduce((all, node) => all + of(node), 0);
  const cpus = sum((node) => node.cpus);
  const standard = sum(({ speed = 0, cpus: own }) => (speed * own) / STANDARD_SPEED);
  const work = sum(({ load = 0, speed = 0, cpus: own }) => (load * speed * own) / STANDARD_SPEED);
  const load = standard > 0 ? Math.round(work / standard) : 0;
  const [free, memory] = [sum(({ freeMB = 0 }) => freeMB), sum(({ memoryMB }) => memoryMB)];
  const parts = [`${cpus} CPUs, worth ${standard.toFixed(1)}`, `load ${load}`, `${free} of ${memory} MB free`];
  return `all: ${living.length} up, ${parts.join(', ')}`;
}

/**
 * Returns a blank line and as many migrations as fit beside the members, but at least MIN_MOVES in a tall enough
 * window.
 */
function moveLines(moves: readonly string[], rows: number, freeRows: number): string[] {
  if (moves.length === 0 || rows < ROWS_FOR_MOVES) return [];
  const count = Math.min(MAX_MOVES, Math.max(MIN_MOVES, freeRows - 1));
  return ['', ...moves.slice(-count)].map((line) => withoutControls(line));
}

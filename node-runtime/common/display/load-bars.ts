// Draws the bar chart of the members that `mon` and a node's screen show.
import { withoutControls } from '../base/controls.ts';
import { durationText } from '../base/duration.ts';
import { type NodeView, isLiving } from '../model/member/member.ts';

/** The quantities that a bar can show. */
export const BAR_KINDS = ['load', 'speed', 'memory', 'utilisation'] as const;
export type BarKind = (typeof BAR_KINDS)[number];

/** The space for a chart, in characters. */
export interface PictureSize {
  readonly columns: number;
  readonly rows: number;
}

/** What one member's bar shows. */
interface Bar {
  readonly value: string;
  readonly filled: number;
  /** The total. The part between `filled` and the total is drawn with another character. */
  readonly total?: number;
}

/** If there is less space than this for a bar, only the value is shown. */
const MIN_BAR = 4;

/**
 * Returns one ASCII line per member, ordered by number, with its name, a bar and the value. Lines are cut to the
 * width. If not all members fit, the last line says how many more there are.
 * @param from number of members to skip
 */
export function loadBars(
  nodes: readonly NodeView[],
  kind: BarKind,
  { columns, rows }: PictureSize,
  from = 0,
): string[] {
  if (rows < 1) return [];
  const all = nodes.toSorted((a, b) => a.number - b.number || (a.name < b.name ? -1 : 1));
  const fits = all.length <= rows;
  const shown = fits ? all : all.slice(from, from + rows - 1);
  const rest = all.length - shown.length;
  const lines = barLines(shown, kind, scaleOf(all, kind), columns);
  return [...lines, ...(rest > 0 ? [`(${rest} more)`] : [])].map((line) => line.slice(0, columns).trimEnd());
}

function barLines(nodes: readonly NodeView[], kind: BarKind, scale: number, columns: number): string[] {
  const rows = nodes.map((node) => ({ label: labelOf(node), bar: barOf(node, kind), status: statusText(node) }));
  const longest = Math.max(0, ...rows.map(({ label }) => label.length));
  const name = Math.min(longest, Math.max(MIN_BAR, Math.floor(columns / 3)));
  const value = Math.max(0, ...rows.map(({ bar }) => bar?.value.length ?? 0));
  const width = columns - name - value - 3;
  return rows.map(({ label, bar, status }) => {
    const start = `${label.slice(0, name).padEnd(name)}  `;
    if (bar === undefined) return start + status;
    if (width < MIN_BAR) return start + bar.value;
    return `${start}${drawBar(bar, scale, width).padEnd(width)} ${bar.value.padStart(value)}`;
  });
}

function drawBar({ filled, total = 0 }: Bar, scale: number, width: number): string {
  const cells = (amount: number) => Math.max(0, Math.min(width, Math.round((amount * width) / scale)));
  return '#'.repeat(cells(filled)).padEnd(cells(total), '+');
}

/** The value that fills the whole width. It is the same for all members. */
function scaleOf(nodes: readonly NodeView[], kind: BarKind): number {
  const maxOf = (min: number, of: (node: NodeView) => number) => Math.max(min, ...nodes.filter(isLiving).map(of));
  if (kind === 'utilisation') return 100;
  if (kind === 'load') return maxOf(100, ({ load = 0 }) => load);
  return kind === 'speed' ? maxOf(1, ({ speed = 0 }) => speed) : maxOf(1, ({ memoryMB }) => memoryMB);
}

function barOf(node: NodeView, kind: BarKind): Bar | undefined {
  const { load, speed, utilisation, freeMB, memoryMB, cpus } = node;
  if (!isLiving(node)) return undefined;
  if (kind === 'load') return load === undefined ? undefined : { value: String(load), filled: load };
  if (kind === 'utilisation')
    return utilisation === undefined ? undefined : { value: `${utilisation} %`, filled: utilisation };
  if (kind === 'speed')
    return speed === undefined ? undefined : { value: `${speed}${cpus > 1 ? ` x${cpus}` : ''}`, filled: speed };
  if (freeMB === undefined) return undefined;
  const used = Math.max(0, memoryMB - freeMB);
  return { value: `${used}/${memoryMB}`, filled: used, total: memoryMB };
}

/** The text for a member that has no bar. */
function statusText(node: NodeView): string {
  if (isLiving(node)) return 'not known yet';
  return node.state === 'incompatible' ? node.state : `${node.state}, silent ${durationText(node.silentMs / 1000)}`;
}

function labelOf({ name, self }: NodeView): string {
  return withoutControls(`${name || '?'}${self ? ' *' : ''}`);
}

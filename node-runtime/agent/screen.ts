// Renders the status screen that a node shows on tty1, and keeps its file up to date.
import type { Clock } from '../common/base/clock.ts';
import { pollAfter } from '../common/base/paced-polls.ts';
import { loadBars } from '../common/display/load-bars.ts';
import { type NodeView, isLiving } from '../common/model/member/member.ts';
import { nicStateText } from '../common/display/nic-text.ts';
import type { Status } from '../common/model/member/status.ts';
import { replaceFile } from '../system/linux/files/replace-file.ts';
import { joinedText } from '../common/display/joined-text.ts';

const ROWS = 20;
const COLUMNS = 78;
const MAX_MOVES_SHOWN = 3;
const INDENT = '    ';
/** Loads are rounded to this step, so that the screen of an idle cluster is not redrawn. */
const LOAD_STEP = 10;

/**
 * Returns the screen as plain text of at most 20 lines by 78 columns: this member, the loads and the latest migrations.
 * The script boot/screen in rootfs displays it and adds the key bindings.
 * @param code the short code of a node that waits for `plumpos admit`
 */
export function screenText(
  status: Status,
  nodes: readonly NodeView[],
  moves: readonly string[] = [],
  code?: string,
): string {
  const lines = [
    `PlumpOS ${status.version}   image ${status.image}   kernel ${status.kernel}`,
    '',
    `  name      ${status.name}${status.number > 0 ? `   number 0x${status.number.toString(16).padStart(4, '0')}` : ''}`,
    ...addressLines(status),
    `  role      ${status.role}${status.temperatureC === undefined ? '' : `   CPU at ${status.temperatureC} C`}`,
    `  state     ${stateText(status)}`,
    `  members   ${memberText(status, nodes)}`,
    '',
    ...problemLines(status, code),
  ];
  const moved = moves.slice(-MAX_MOVES_SHOWN).map((line, i) => `  ${(i === 0 ? 'moves' : '').padEnd(8)}  ${line}`);
  return `${[...lines, ...loadLines(nodes, ROWS - lines.length - moved.length), ...moved]
    .map((line) => line.slice(0, COLUMNS))
    .slice(0, ROWS)
    .join('\n')}\n`;
}

/** Returns the bar chart of `plumpos mon`, if it fits and any load is known. */
function loadLines(nodes: readonly NodeView[], rows: number): string[] {
  const shown = nodes.filter(({ state }) => state !== 'left').map(withRoundedLoad);
  if (rows < 2 || !shown.some(({ load }) => load !== undefined)) return [];
  const bars = loadBars(shown, 'load', { columns: COLUMNS - 2, rows: rows - 1 });
  return ['  load      100: one job per standard CPU', ...bars.map((line) => `  ${line}`)];
}

function withRoundedLoad(node: NodeView): NodeView {
  return node.load === undefined ? node : { ...node, load: Math.round(node.load / LOAD_STEP) * LOAD_STEP };
}

function addressLines({ nics, driverlessNics = [] }: Status): string[] {
  const lines = nics.map((nic) => `${nic.address ?? 'none yet'}  (${nic.name}: ${nicStateText(nic)})`);
  lines.push(...driverlessNics.map((id) => `none  (no driver for the NIC with PCI ID ${id})`));
  const shown = lines.length > 0 ? lines.slice(0, 6) : ['no usable network card found'];
  return shown.map((line, i) => `  ${(i === 0 ? 'address' : '').padEnd(8)}  ${line}`);
}

function stateText({ phase, hasSecret, members }: Status): string {
  if (phase === 'joined') return joinedText(members);
  if (phase === 'left') return "left the cluster ('plumpos join' or a reboot brings it back)";
  if (phase === 'leaving') return 'leaving the cluster';
  return hasSecret ? 'not in the cluster yet' : 'ready, but in no cluster: it has no cluster secret';
}

function memberText({ members }: Status, nodes: readonly NodeView[]): string {
  const names = nodes.filter(isLiving).map(({ name }) => name);
  const shown = names.slice(0, 6).join(' ');
  return `${members}${names.length > 1 ? `: ${shown}${names.length > 6 ? ' …' : ''}` : ''}`;
}

function problemLines({ checks, hasSecret }: Status, code: string | undefined): string[] {
  const problems = checks.filter((check) => !check.ok && !check.text.startsWith('no cluster secret'));
  const key = hasSecret
    ? []
    : [
        "  No cluster secret. Press j and type the join code ('sudo plumpos key show'",
        '  prints it on a member of the cluster), or boot with plumpos.join=CODE.',
      ];
  const admit = code === undefined ? [] : [`  To let this PC join, run on a head:   sudo plumpos admit ${code}`, ''];
  return [...admit, ...key, ...problems.flatMap((check) => wrap(`  ! ${check.text}`))];
}

function wrap(text: string): string[] {
  const [first = '', rest = ''] = [text.slice(0, COLUMNS), text.slice(COLUMNS)];
  if (rest === '') return [first];
  const cut = first.lastIndexOf(' ');
  // A word that is longer than a line cannot be wrapped, and is cut off.
  if (cut < INDENT.length) return [first];
  return [first.slice(0, cut), ...wrap(`${INDENT}${text.slice(cut + 1)}`)];
}

/** The screen is also polled, because loads and silence times change without an event. */
const POLL_INTERVAL_MS = 5000;

/** Keeps the screen's file current. The file is written only when its text changes. */
export class Screen implements Disposable {
  readonly #file: string;
  readonly #text: () => string;
  readonly #clock: Clock;
  #shown = '';
  #timer: Disposable | undefined;
  #pollTimer: Disposable | undefined;

  constructor(file: string, clock: Clock, text: () => string) {
    this.#file = file;
    this.#clock = clock;
    this.#text = text;
    this.refresh();
  }

  /** Schedules an update. Calls in quick succession cause only one. */
  refresh(): void {
    this.#timer ??= this.#clock.after(200, () => {
      this.#timer = undefined;
      this.#write();
      this.#pollTimer?.[Symbol.dispose]();
      this.#pollTimer = pollAfter(this.#clock, POLL_INTERVAL_MS, () => this.refresh());
    });
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    this.#pollTimer?.[Symbol.dispose]();
    this.#write();
  }

  #write(): void {
    const text = this.#text();
    if (text === this.#shown) return;
    try {
      // The file is replaced atomically, because the display script may read it at any time.
      replaceFile(this.#file, text);
      this.#shown = text;
    } catch {
      // The file system is full. The next poll retries.
    }
  }
}

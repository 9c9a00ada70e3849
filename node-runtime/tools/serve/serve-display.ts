// Shows the PCs of `plumpos serve`: as a table that is redrawn on a terminal, and otherwise as one line per change.
import { withoutControls } from '../../common/base/controls.ts';
import type { Io } from '../../common/cli/verb.ts';
import { tableText } from '../../common/terminal/table.ts';
import type { Pc } from './pc-table.ts';

const REDRAW_MS = 200;
const BAR_WIDTH = 10;

const STATE_TEXT = {
  ignored: 'ignored: not in --only',
  asking: 'starting its boot loader',
  loading: 'loading',
  booting: 'booting',
  booted: 'booted, waits for the key',
  joined: 'joined',
} as const;

function stateText({ state, firmware, file, percent = 0 }: Pc): string {
  if (state === 'asking' && firmware !== 'BIOS' && firmware !== 'UEFI') return 'cannot boot: switch it to BIOS mode';
  if (state !== 'loading') return STATE_TEXT[state];
  const bar = '#'.repeat(Math.round((percent * BAR_WIDTH) / 100)).padEnd(BAR_WIDTH, '.');
  return `${bar} ${percent}% ${file?.split('/').at(-1)}`;
}

/** Returns the table and a summary, cut to the size of the terminal. PCs that have joined are left out first. */
export function pcTableLines(pcs: readonly Pc[], rows: number, columns: number): string[] {
  const count = (state: Pc['state']) => pcs.filter((pc) => pc.state === state).length;
  const fits = Math.max(1, rows - 3);
  const shown = (pcs.length > fits ? pcs.filter(({ state }) => state !== 'joined') : pcs).slice(0, fits);
  const cells = shown.map((pc) => [
    pc.mac,
    pc.firmware,
    pc.address ?? '',
    withoutControls(pc.name ?? ''),
    stateText(pc),
  ]);
  const table = tableText([['MAC', 'FIRMWARE', 'ADDRESS', 'NAME', 'STATE'], ...cells]).trimEnd();
  const waiting = count('booted') > 0 ? `; to admit the ${count('booted')} that wait: sudo plumpos admit --all` : '';
  const summary = `PCs: ${pcs.length}, joined: ${count('joined')}${waiting}`;
  return [...table.split('\n'), summary].map((line) => line.slice(0, columns - 1));
}

/** Returns the receiver of the changes of a PcTable. */
export function serveDisplay(io: Io, json: boolean, pcs: () => readonly Pc[]): (pc: Pc, before?: Pc) => void {
  if (json) return (pc) => io.out(`${JSON.stringify(pc)}\n`);
  if (!io.terminal || !io.interactive)
    return (pc, before) => {
      if (pc.state === before?.state && pc.file === before.file) return;
      const state = pc.state === 'loading' ? `loading ${pc.file}` : stateText(pc);
      io.out(
        `${[pc.mac, pc.firmware, pc.address, pc.name, state]
          .flatMap((cell) => cell ?? [])
          .map((line) => withoutControls(line))
          .join('  ')}\n`,
      );
    };
  let drawnLines = 0;
  let timer: NodeJS.Timeout | undefined;
  const draw = () => {
    timer = undefined;
    const lines = pcTableLines(pcs(), process.stdout.rows || 24, process.stdout.columns || 80);
    io.out(`${drawnLines > 0 ? `\u001b[${drawnLines}F` : ''}\u001b[J${lines.join('\n')}\n`);
    drawnLines = lines.length;
  };
  return () => void (timer ??= setTimeout(draw, REDRAW_MS).unref());
}

// One square for each job of a sweep, coloured by its state. A canvas stays quick with 100,000 of them.
import { useLayoutEffect, useRef } from 'preact/hooks';
import { GRID_LETTERS } from '../../wire.ts';
import { COLOURS } from '../history/chart.tsx';
import { useSize } from '../hooks.ts';

/** In the order of drawing. The states after the first two are drawn large enough to be seen and clicked. */
const STATES = [
  ['waiting', `${COLOURS.grey}40`],
  ['done', COLOURS.green],
  ['running', COLOURS.violet],
  ['interrupted', COLOURS.blue],
  ['failed', COLOURS.red],
  ['slow', COLOURS.amber],
  ['stopped', COLOURS.grey],
  ['lost', '#d633b8'],
] as const;
const COMMON_STATES = 2;
/** In CSS pixels. */
const [HEIGHT, MAX_CELL, MIN_MARK] = [180, 36, 6];

interface GridProps {
  readonly grid: string;
  readonly total: number;
  readonly chosen: number | undefined;
  readonly onPick: ((job: number) => void) | undefined;
}

interface Layout {
  readonly cell: number;
  readonly columns: number;
}

export function JobGrid({ grid, total, chosen, onPick }: GridProps) {
  const [box, canvas] = [useRef<HTMLDivElement>(null), useRef<HTMLCanvasElement>(null)];
  const [width] = useSize(box);
  const cell = Math.max(1, Math.min(MAX_CELL, Math.floor(Math.sqrt((width * HEIGHT) / grid.length))));
  const layout = { cell, columns: Math.max(1, Math.floor(width / cell)) };
  useLayoutEffect(() => {
    if (canvas.current !== null && width > 0) draw(canvas.current, grid, layout, chosen);
  }, [grid, width, chosen]);
  const counts = STATES.map(([state, colour]) => ({
    state,
    colour,
    count: grid.split(GRID_LETTERS[state]).length - 1,
  }));
  const pick = ({ offsetX, offsetY }: MouseEvent) => {
    const at = jobAt(grid, layout, offsetX, offsetY);
    if (at < grid.length) onPick?.(at + 1);
  };
  return (
    <section class="panel job-grid" aria-labelledby="grid-title">
      <h2 id="grid-title">{grid.length < total ? `The first ${grid.length} jobs` : 'Jobs'}</h2>
      <div ref={box}>
        <canvas ref={canvas} class={onPick && 'clickable'} role="img" aria-label="The jobs by state" onClick={pick} />
      </div>
      <ul class="buttons small">
        {counts
          .filter(({ count }) => count > 0)
          .map(({ state, colour, count }) => (
            <li key={state} class="state">
              <span class="lamp" style={{ background: colour }} />
              {`${count} ${state}`}
            </li>
          ))}
      </ul>
    </section>
  );
}

function draw(canvas: HTMLCanvasElement, grid: string, { cell, columns }: Layout, chosen: number | undefined): void {
  const [width, height] = [columns * cell, Math.ceil(grid.length / columns) * cell];
  Object.assign(canvas, { width: width * devicePixelRatio, height: height * devicePixelRatio });
  Object.assign(canvas.style, { width: `${width}px`, height: `${height}px` });
  const context = canvas.getContext('2d');
  if (context === null) return;
  context.scale(devicePixelRatio, devicePixelRatio);
  const filled = cell - Math.floor(cell / 5);
  const square = (at: number, size: number) =>
    [
      (at % columns) * cell + (filled - size) / 2,
      Math.floor(at / columns) * cell + (filled - size) / 2,
      size,
      size,
    ] as const;
  for (const [rank, [state, colour]] of STATES.entries()) {
    const [letter, size] = [GRID_LETTERS[state], rank < COMMON_STATES ? filled : Math.max(filled, MIN_MARK)];
    context.fillStyle = colour;
    for (let at = grid.indexOf(letter); at >= 0; at = grid.indexOf(letter, at + 1))
      context.fillRect(...square(at, size));
  }
  Object.assign(context, { strokeStyle: getComputedStyle(canvas).color, lineWidth: 2 });
  if (chosen !== undefined) context.strokeRect(...square(chosen - 1, Math.max(filled - 2, MIN_MARK + 2)));
}

/** Returns the index of the job that is seen at a point. A large mark covers the small squares around it. */
function jobAt(grid: string, { cell, columns }: Layout, x: number, y: number): number {
  const reach = Math.max(0, Math.ceil((MIN_MARK - cell) / 2 / cell));
  const offsets = Array.from({ length: 2 * reach + 1 }, (_, at) => at - reach);
  const hit = Math.floor(y / cell) * columns + Math.floor(x / cell);
  const near = [hit, ...offsets.flatMap((row) => offsets.map((column) => hit + row * columns + column))];
  const marks = STATES.slice(COMMON_STATES).toReversed();
  return marks.flatMap(([state]) => near.filter((at) => grid[at] === GRID_LETTERS[state]))[0] ?? hit;
}

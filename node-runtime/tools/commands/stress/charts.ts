// Draws the charts of the stress report as inline SVG.
import { type Markup, markup } from './markup.ts';
import type { SpeedupPoint } from './result.ts';

const [WIDTH, HEIGHT] = [300, 190];
const PLOT = { left: 32, right: WIDTH - 18, top: 16, bottom: HEIGHT - 36 } as const;
const MAX_TICKS = 5;

/** Maps the values from `min` to `max` to one direction of the plot, and labels some of them. */
interface Axis {
  readonly min: number;
  readonly max: number;
  readonly ticks: readonly number[];
}

/** An axis from zero to a round number that is at least `max`. */
function axisUpTo(max: number): Axis {
  const unit = 10 ** Math.floor(Math.log10(Math.max(max, 0.01) / MAX_TICKS));
  const step = unit * ([1, 2, 5].find((factor) => factor * unit * MAX_TICKS >= max) ?? 10);
  const count = Math.max(1, Math.ceil(max / step));
  const ticks = Array.from({ length: count + 1 }, (_, i) => Number((i * step).toPrecision(6)));
  return { min: 0, max: count * step, ticks };
}

function scale({ min, max }: Axis, from: number, to: number): (value: number) => number {
  return (value) => Math.round(10 * (from + ((value - min) / (max - min)) * (to - from))) / 10;
}

/** @param draw gets the functions that turn values into coordinates. */
function chart(
  { label, xTitle, x, y }: { label: string; xTitle: string; x: Axis; y: Axis },
  draw: (toX: (value: number) => number, toY: (value: number) => number) => Markup,
): Markup {
  const [toX, toY] = [scale(x, PLOT.left + 10, PLOT.right), scale(y, PLOT.bottom, PLOT.top)];
  const rows = y.ticks.map(
    (tick) => markup`<path class="grid" d="M${PLOT.left} ${toY(tick)}H${WIDTH - 4}"/>
<text x="${PLOT.left - 6}" y="${toY(tick) + 4}" text-anchor="end">${tick}</text>`,
  );
  const columns = x.ticks.map((tick) => markup`<text x="${toX(tick)}" y="${PLOT.bottom + 16}">${tick}</text>`);
  return markup`<svg viewBox="0 0 ${WIDTH} ${HEIGHT}" role="img" aria-label="${label}" text-anchor="middle">${rows}${columns}
<text x="${(PLOT.left + WIDTH) / 2}" y="${HEIGHT - 4}">${xTitle}</text>${draw(toX, toY)}</svg>`;
}

/**
 * Plots the measured and the ideal speed-up against the number of members.
 * @param limits are the same for all workloads, so that their charts can be compared.
 */
export function speedupChart(points: readonly SpeedupPoint[], limits: { members: number; speedup: number }): Markup {
  const x = { min: 1, max: limits.members, ticks: points.map(({ members }) => members) };
  const label = `Speed-up: ${points.map(({ members, speedup }) => `${speedup.toFixed(2)} on ${members}`).join(', ')}`;
  return chart({ label, xTitle: 'members', x, y: axisUpTo(limits.speedup) }, (toX, toY) => {
    const line = (key: 'speedup' | 'ideal') =>
      markup`<polyline class="${key}" points="${points.map((point) => `${toX(point.members)},${toY(point[key])}`).join(' ')}"/>`;
    const dots = points.map(({ members, speedup, ideal }) => {
      // The figure goes on the side that faces away from the ideal line, if it has room there.
      const isBelow = speedup < ideal && toY(speedup) < PLOT.bottom - 20;
      return markup`<circle cx="${toX(members)}" cy="${toY(speedup)}" r="3.5"/>
<text class="value" x="${toX(members)}" y="${toY(speedup) + (isBelow ? 17 : -8)}">${speedup.toFixed(speedup < 10 ? 2 : 1)}</text>`;
    });
    return markup`${line('ideal')}${line('speedup')}${dots}`;
  });
}

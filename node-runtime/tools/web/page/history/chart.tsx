// One chart of the history or of a sweep. All charts share their cursor, and dragging over one selects a period for all.
import { useLayoutEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import type { Period } from '../../../../common/model/history.ts';
import type { HistorySummary, Series } from '../../wire.ts';
import { dateText } from '../format.ts';
import { useSize } from '../hooks.ts';

const HEIGHT = 170;
/** A canvas cannot use the theme's variables, so these colours suit both themes. */
export const COLOURS = {
  violet: '#8575f5',
  green: '#1fb686',
  amber: '#e0901a',
  blue: '#3a9be8',
  grey: '#7f8699',
  red: '#e5485d',
} as const;
const GRID = { stroke: '#7f869926', width: 1 };
const AXIS = { stroke: COLOURS.grey, grid: GRID, ticks: { show: false }, font: '12px system-ui, sans-serif' };
const HOUR_MINUTE = new Intl.DateTimeFormat(undefined, { hour: '2-digit', minute: '2-digit', hourCycle: 'h23' });
const WITH_SECONDS = new Intl.DateTimeFormat(undefined, { timeStyle: 'medium', hourCycle: 'h23' });
const DAY = new Intl.DateTimeFormat(undefined, { day: 'numeric', month: 'short' });

export interface Line {
  readonly label: string;
  readonly values: Series;
  readonly colour: string;
  readonly shape?: 'area' | 'bars';
}

interface ChartProps {
  readonly title: string;
  readonly lines: readonly Line[];
  readonly summary: Pick<HistorySummary, 'time' | 'from' | 'to' | 'marks'>;
  /** The time that the slider shows. */
  readonly moment?: number | undefined;
  onZoom?(period: Period): void;
  onPick?(time: number): void;
}

export function Chart(props: ChartProps) {
  const { title, lines, summary, moment } = props;
  const box = useRef<HTMLDivElement>(null);
  const [width] = useSize(box);
  const plot = useRef<uPlot | null>(null);
  const latest = useRef(props);
  latest.current = props;
  const data = () => [summary.time, ...lines.map(({ values }) => values)] as uPlot.AlignedData;
  const labels = lines.map(({ label }) => label).join();
  useLayoutEffect(() => {
    if (box.current === null || width === 0) return undefined;
    plot.current = new uPlot(
      optionsOf(width, () => latest.current),
      data(),
      box.current,
    );
    return () => plot.current?.destroy();
  }, [width, labels]);
  useLayoutEffect(() => plot.current?.setData(data()), [summary, moment]);
  return (
    <section class="panel chart" aria-label={title}>
      <h2>{title}</h2>
      <div ref={box} />
    </section>
  );
}

function optionsOf(width: number, props: () => ChartProps): uPlot.Options {
  let pressedAt: number | undefined;
  const onReady = (plot: uPlot) => {
    plot.over.addEventListener('mousedown', ({ x }) => (pressedAt = x));
    plot.over.addEventListener(
      'mouseup',
      ({ x, offsetX }) => x === pressedAt && props().onPick?.(plot.posToVal(offsetX, 'x')),
    );
  };
  const onSelect = (plot: uPlot) => {
    const { left, width: length } = plot.select;
    if (length < 5) return;
    props().onZoom?.({ from: Math.round(plot.posToVal(left, 'x')), to: Math.round(plot.posToVal(left + length, 'x')) });
    plot.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
  };
  return {
    width,
    height: HEIGHT,
    ms: 1,
    padding: [8, 14, 0, 0],
    cursor: { y: false, sync: { key: 'history' }, drag: { setScale: false } },
    scales: {
      x: { range: () => [props().summary.from, props().summary.to] },
      y: { range: (_, __, max) => [0, Math.max(4, 1.1 * (max ?? 0))] },
    },
    axes: [
      { ...AXIS, size: 28, space: 80, values: (_, times, __, ___, step) => times.map((time) => tickText(time, step)) },
      { ...AXIS, size: 56, incrs: [1, 10, 100, 1000, 1e4, 1e5].flatMap((power) => [power, 2 * power, 5 * power]) },
    ],
    series: [
      { label: 'Time', value: (_, time) => (time === null ? '–' : dateText(time)) },
      ...props().lines.map(seriesOf),
    ],
    hooks: { ready: [onReady], setSelect: [onSelect], draw: [(plot) => drawMarks(plot, props())] },
  };
}

/** Without a cursor, the legend shows the latest value. */
function seriesOf({ label, colour, shape }: Line): uPlot.Series {
  return {
    label,
    stroke: colour,
    width: shape === 'bars' ? 0 : 1.5,
    points: { show: false },
    value: (plot, value, series, at) => (at === null ? plot.data[series]?.at(-1) : value) ?? '–',
    ...(shape === 'area' && { fill: `${colour}2e` }),
    ...(shape === 'bars' && {
      fill: colour,
      paths: uPlot.paths.bars?.({ size: [0.9, 24, 2], align: 1 }) as uPlot.Series.PathBuilder,
    }),
  };
}

function tickText(time: number, stepMs: number): string {
  const isMidnight = new Date(time).setHours(0, 0, 0, 0) === time;
  return (isMidnight ? DAY : stepMs < 60_000 ? WITH_SECONDS : HOUR_MINUTE).format(time);
}

/** Draws each mark as a dashed blue line with its text, and the slider's time as a solid line. */
function drawMarks(plot: uPlot, { summary, moment }: ChartProps): void {
  const { ctx, bbox } = plot;
  const scale = uPlot.pxRatio;
  const lineAt = (time: number, colour: string, dash: number) => {
    const x = Math.round(plot.valToPos(time, 'x', true));
    ctx.fillStyle = colour;
    for (let y = 0; y < bbox.height; y += 2 * dash)
      ctx.fillRect(x, bbox.top + y, scale, Math.min(dash, bbox.height - y));
    return x;
  };
  ctx.save();
  if (moment !== undefined) lineAt(moment, COLOURS.grey, bbox.height);
  Object.assign(ctx, { font: `${11 * scale}px system-ui, sans-serif`, textAlign: 'left', textBaseline: 'top' });
  let freeUntil = ctx.canvas.width;
  for (const { time, text } of summary.marks.toReversed()) {
    const x = lineAt(time, COLOURS.blue, 3 * scale);
    const shown = text.length > 24 ? `${text.slice(0, 23)}…` : text;
    if (x + ctx.measureText(shown).width + 8 * scale <= freeUntil)
      ctx.fillText(shown, x + 4 * scale, bbox.top - 6 * scale);
    freeUntil = x;
  }
  ctx.restore();
}

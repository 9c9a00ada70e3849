// Draws members with their jobs around them. The live map and the map of the past both use it.
import type { RefObject } from 'preact';
import { useMemo, useRef } from 'preact/hooks';
import { isLiving } from '../../../../common/model/member/member.ts';
import type { JobRow, LogEntry, MapMember } from '../../wire.ts';
import { countText } from '../format.ts';
import { haveSameJson, memo, useSize } from '../hooks.ts';
import { dotClass } from '../jobs/job-columns.tsx';
import { distance, layoutMembers, type MapLayout, orbitsOf, type Point, Seating } from './layout.ts';

const MIN_HEIGHT = 420;
const FLIGHT = { duration: 900, easing: 'cubic-bezier(0.45, 0, 0.2, 1)' };

interface MapProps {
  /** Receives the element that holds the map. */
  readonly area: RefObject<HTMLDivElement | null>;
  readonly members: readonly MapMember[];
  readonly jobs: readonly JobRow[];
  /** The height of the window that the map leaves to other things, in rem. */
  readonly margin: number;
  /** Recent migrations, which are drawn as arcs. */
  readonly moves?: readonly LogEntry[];
  /** The job that the Tab key reaches. Without it the jobs are only a picture. */
  readonly focusPid?: number | undefined;
  readonly drag?: DragMarks | undefined;
}

/** How a drag changes the map. */
export interface DragMarks {
  readonly pid: number;
  /** The id of the member under the pointer. */
  readonly over: string | undefined;
  /** Returns why a member cannot take the job, or undefined. */
  reasonAt(member: MapMember): string | undefined;
}

export function ClusterMap({ area, members, jobs, margin, moves = [], focusPid, drag }: MapProps) {
  const [width, windowHeight] = useSize(area);
  const rem = useMemo(() => Number.parseFloat(getComputedStyle(document.documentElement).fontSize), [width]);
  const height = Math.max(MIN_HEIGHT, Math.floor(windowHeight - margin * rem));
  const layout = useMemo(() => layoutMembers(members.length, width, height), [members.length, width, height]);
  const orbits = useMemo(() => orbitsOf(layout), [layout]);
  const { seats, needed } = useMemo(() => new Seating(), []).assign(jobs);
  const centres = centresByName(members, layout);
  const counts = Map.groupBy(jobs, ({ host }) => host);
  const dot = (job: JobRow) => {
    const centre = centres.get(job.host);
    const orbit = orbits.find(({ places }) => places.length >= (needed.get(job.host) ?? 0)) ?? orbits.at(-1);
    const place = orbit?.places[(seats.get(job.pid)?.seat ?? 0) % orbit.places.length];
    if (centre === undefined || orbit === undefined || place === undefined) return null;
    const tabIndex = focusPid === undefined ? undefined : job.pid === focusPid ? 0 : -1;
    return (
      <Dot
        key={job.pid}
        job={job}
        x={centre.x + place.x}
        y={centre.y + place.y}
        size={orbit.size}
        isDragged={job.pid === drag?.pid}
        tabIndex={tabIndex}
      />
    );
  };
  return (
    <div ref={area} class="map" style={{ height: `${layout.height}px` }}>
      {width > 0 && (
        <>
          <Lines
            layout={layout}
            width={width}
            centres={centres}
            moves={moves}
            busy={members.map(({ name }) => counts.has(name))}
          />
          <ul>
            {members.map((member, at) => (
              <Member
                key={member.id}
                member={member}
                centre={layout.centres[at] as Point}
                radius={layout.radius}
                disc={layout.disc}
                jobs={counts.get(member.name)?.length ?? 0}
                reason={drag?.reasonAt(member)}
                isOver={drag?.over === member.id}
              />
            ))}
          </ul>
          <div>{jobs.map(dot)}</div>
        </>
      )}
    </div>
  );
}

/** A rebooted machine can be listed twice under one name, and its jobs are on the living one. */
function centresByName(members: readonly MapMember[], { centres }: MapLayout): Map<string, Point> {
  const byName = new Map<string, Point>();
  for (const [at, member] of members.entries())
    if (isLiving(member) || !byName.has(member.name)) byName.set(member.name, centres[at] as Point);
  return byName;
}

interface MemberProps {
  readonly member: MapMember;
  readonly centre: Point;
  readonly radius: number;
  readonly disc: number;
  readonly jobs: number;
  readonly reason: string | undefined;
  readonly isOver: boolean;
}

const Member = memo(({ member, centre, radius, disc, jobs, reason, isOver }: MemberProps) => {
  const { id, name, state, load, utilisation = 0, closed } = member;
  const kinds = [
    ['member', true],
    ['down', !isLiving(member)],
    ['closed', closed !== undefined],
    ['crowded', member.crowded],
    ['refuses', reason !== undefined],
    ['over', isOver],
  ];
  const box = {
    left: `${centre.x - radius}px`,
    top: `${centre.y - radius}px`,
    width: `${2 * radius}px`,
    height: `${2 * radius}px`,
  };
  const face = {
    width: `${2 * disc}px`,
    height: `${2 * disc}px`,
    fontSize: `${Math.max(11, disc / 3.3)}px`,
    '--use': `${utilisation}%`,
  };
  return (
    <li class={kinds.flatMap(([kind, applies]) => (applies ? [kind] : [])).join(' ')} data-member={id} style={box}>
      <div class="disc" style={face} title={closed === undefined ? name : `${name} ${closed}`}>
        <strong class="cut">{name}</strong>
        <small>{isLiving(member) ? `load ${load ?? '–'}` : state}</small>
        {isLiving(member) && disc > 40 && (
          <small>{closed !== undefined && jobs === 0 ? 'takes no jobs' : countText(jobs, 'job')}</small>
        )}
      </div>
      {reason !== undefined && <p class="why">{reason}</p>}
    </li>
  );
}, haveSameJson);

interface DotProps extends Point {
  readonly job: JobRow;
  readonly size: number;
  readonly isDragged: boolean;
  readonly tabIndex: number | undefined;
}

const Dot = memo(({ job, x, y, size, isDragged, tabIndex }: DotProps) => {
  const { pid, host, state, locked, command } = job;
  const kind = `${dotClass(job)}${isDragged ? ' dragged' : ''}`;
  const label = `Job ${pid} on ${host}, ${state}${locked ? ', locked' : ''}: ${command}`;
  const style = {
    width: `${size}px`,
    height: `${size}px`,
    left: `${x - size / 2}px`,
    top: `${y - size / 2}px`,
  };
  const ref = useFlight({ x, y });
  if (tabIndex === undefined) return <span ref={ref} class={kind} style={style} title={label} />;
  return (
    <button
      ref={ref}
      type="button"
      class={kind}
      style={style}
      title={label}
      aria-haspopup="dialog"
      tabIndex={tabIndex}
      data-pid={pid}
    />
  );
}, looksSame);

/**
 * Returns a ref for an element that flies to its new place whenever that changes. A CSS transition would need a
 * transform on every dot, and thousands of transforms make each frame several times slower.
 */
function useFlight(place: Point): (element: HTMLElement | null) => void {
  const previous = useRef(place);
  return (element) => {
    if (element === null) return;
    const [dx, dy] = [previous.current.x - place.x, previous.current.y - place.y];
    previous.current = place;
    if ((dx !== 0 || dy !== 0) && !matchMedia('(prefers-reduced-motion: reduce)').matches)
      element.animate({ transform: [`translate(${dx}px, ${dy}px)`, 'none'] }, FLIGHT);
  };
}

/** Every snapshot has new job objects, but few of thousands of dots change. */
function looksSame(a: DotProps, b: DotProps): boolean {
  const isSameJob =
    a.job.host === b.job.host &&
    a.job.state === b.job.state &&
    a.job.locked === b.job.locked &&
    a.job.command === b.job.command;
  return (
    isSameJob &&
    a.x === b.x &&
    a.y === b.y &&
    a.size === b.size &&
    a.isDragged === b.isDragged &&
    a.tabIndex === b.tabIndex
  );
}

interface LinesProps {
  readonly layout: MapLayout;
  readonly width: number;
  readonly centres: ReadonlyMap<string, Point>;
  readonly moves: readonly LogEntry[];
  /** Whether each member hosts a job. */
  readonly busy: readonly boolean[];
}

/** The spokes from home to its hosts, and an arc for each recent migration. */
function Lines({ layout, width, centres, moves, busy }: LinesProps) {
  const [home, ...others] = layout.centres;
  const spoke = (to: Point, at: number) => (
    <line key={at} x1={home?.x} y1={home?.y} x2={to.x} y2={to.y} class={busy[at + 1] ? 'spoke busy' : 'spoke'} />
  );
  const arc = ({ key, move }: LogEntry) => {
    const [from, to] = [centres.get(move?.from ?? ''), centres.get(move?.to ?? '')];
    if (from === undefined || to === undefined) return null;
    const bend = 1.4 * distance(from, to);
    return (
      <path key={key} class="arc" pathLength={1} d={`M${from.x},${from.y} A${bend},${bend} 0 0 1 ${to.x},${to.y}`} />
    );
  };
  return (
    <svg width={width} height={layout.height} aria-hidden="true">
      <g>{layout.isRing && others.map(spoke)}</g>
      <g>{moves.map(arc)}</g>
    </svg>
  );
}

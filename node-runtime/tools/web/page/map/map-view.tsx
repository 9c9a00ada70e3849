// The live map, where a job is dragged to a member, or opened with a click or the keyboard.
import { useEffect, useRef, useState } from 'preact/hooks';
import type { JobDetails, JobRow, MapMember } from '../../wire.ts';
import type { ViewProps } from '../actions.ts';
import { get } from '../api.ts';
import { countText } from '../format.ts';
import { detailsPath, refusalOf } from '../jobs/targets.ts';
import { ClusterMap } from './cluster-map.tsx';
import { type Drag, pidAt, useDrag } from './use-drag.ts';

/** How long a migration stays on the map. The CSS animation of its arc is as long. */
const ARC_MS = 6000;
const MAX_ARCS = 12;
const STEPS: Readonly<Record<string, number>> = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 };
const LEGEND = [
  ['running home', 'at home'],
  ['running', 'away'],
  ['moving', 'moving'],
  ['stopped', 'stopped'],
  ['running locked', 'locked'],
  ['lost', 'lost'],
  ['closed', 'takes no jobs'],
] as const;

export function MapView({ snapshot, actions }: ViewProps) {
  const { members, refusals, log, time } = snapshot;
  const area = useRef<HTMLDivElement>(null);
  const [focused, setFocused] = useState<number>();
  // A stable order keeps the browser from moving the dots in the document, which would end their animation.
  const jobs = snapshot.jobs.filter(({ host }) => host !== '').toSorted((a, b) => a.pid - b.pid);
  const onDrop = (pid: number, id: string) => {
    const member = members.find((candidate) => candidate.id === id);
    if (member === undefined || member.name === job?.host) return;
    const reason = reasonAt(member);
    if (reason === undefined) actions.migrate(pid, id);
    else actions.notify({ kind: 'failed', text: `Cannot move job ${pid}: ${reason}` });
  };
  const drag = useDrag(area, { onDrop: refusals.change === undefined ? onDrop : undefined, onClick: actions.open });
  const job = jobs.find(({ pid }) => pid === drag?.pid);
  const details = useDetails(job);
  const reasonAt = (member: MapMember) => job && refusalOf(member, job, details);
  const over = members.find(({ id }) => id === drag?.over);
  const onKeyDown = (event: KeyboardEvent) => {
    const step = STEPS[event.key];
    if (step === undefined) return;
    event.preventDefault();
    const ordered = members.flatMap(({ name }) => jobs.filter(({ host }) => host === name));
    const next = ordered.at((ordered.findIndex(({ pid }) => pid === pidAt(event)) + step) % ordered.length);
    area.current?.querySelector<HTMLElement>(`[data-pid="${next?.pid}"]`)?.focus();
  };
  return (
    <section
      class={drag ? 'panel stage dragging' : 'panel stage'}
      aria-label="Map of members and jobs"
      onKeyDown={onKeyDown}
      onFocusIn={(event) => setFocused(pidAt(event))}
    >
      <Legend queued={snapshot.queued} canDrag={refusals.change === undefined} />
      <ClusterMap
        {...{ area, members, jobs }}
        margin={8.7}
        moves={log
          .filter((entry) => time - entry.time < ARC_MS)
          .slice(0, MAX_ARCS)
          .toReversed()}
        focusPid={(jobs.find(({ pid }) => pid === focused) ?? jobs[0])?.pid}
        drag={drag && { ...drag, reasonAt }}
      />
      {drag && job && (
        <Ghost drag={drag} text={over === undefined ? job.command : (reasonAt(over) ?? `move to ${over.name}`)} />
      )}
    </section>
  );
}

/** Asks where the dragged job can go. If that fails, the drop itself reports any refusal. */
function useDetails(job: JobRow | undefined): JobDetails | undefined {
  const [details, setDetails] = useState<JobDetails>();
  useEffect(() => {
    let isCurrent = true;
    setDetails(undefined);
    if (job)
      get<JobDetails>(detailsPath(job)).then(
        (found) => isCurrent && setDetails(found),
        () => {},
      );
    return () => void (isCurrent = false);
  }, [job?.pid, job?.host]);
  return details;
}

function Legend({ queued, canDrag }: { readonly queued: number; readonly canDrag: boolean }) {
  return (
    <div class="legend">
      <ul aria-label="Legend">
        {LEGEND.map(([kind, name]) => (
          <li key={name}>
            <span class={`dot ${kind}`} /> {name}
          </li>
        ))}
        {queued > 0 && <li class="tag">{`${countText(queued, 'job')} waiting`}</li>}
      </ul>
      <p class="muted">{`${canDrag ? 'Drag a job to a member. ' : ''}Click it, or use the arrow keys and Enter, for its menu.`}</p>
    </div>
  );
}

function Ghost({ drag: { pid, x, y }, text }: { readonly drag: Drag; readonly text: string }) {
  return (
    <div class={x > innerWidth / 2 ? 'ghost flipped' : 'ghost'} style={{ left: `${x}px`, top: `${y}px` }}>
      <p>
        <strong>{`Job ${pid}`}</strong> {text}
      </p>
    </div>
  );
}

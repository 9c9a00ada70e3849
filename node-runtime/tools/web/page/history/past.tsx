// The time slider, with the map and the job list of the moment that it points at.
import { useEffect, useRef, useState } from 'preact/hooks';
import type { HistorySummary, Moment } from '../../wire.ts';
import { withQuery } from '../api.ts';
import { dateText } from '../format.ts';
import { useFetched } from '../hooks.ts';
import { JOB_COLUMNS } from '../jobs/job-columns.tsx';
import { ClusterMap } from '../map/cluster-map.tsx';
import { SortedTable } from '../sorted-table.tsx';

/** The slider must rest this long before its moment is fetched. */
const SETTLE_MS = 80;
const COLUMNS = [JOB_COLUMNS.pid, JOB_COLUMNS.host, JOB_COLUMNS.moves, JOB_COLUMNS.command];

interface PastProps {
  readonly summary: HistorySummary;
  /** Undefined shows the last sample. */
  readonly moment: number | undefined;
  readonly home: string;
  onPick(time: number): void;
}

export function Past({ summary, moment, home, onPick }: PastProps) {
  const times = summary.time
    .filter((_, at) => summary.running[at] !== null)
    .map((time) => Math.max(time, summary.from));
  const time = moment ?? times.at(-1);
  const [settled, setSettled] = useState(time);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(time), SETTLE_MS);
    return () => clearTimeout(timer);
  }, [time]);
  const { data } = useFetched<Moment>(
    settled === undefined ? undefined : withQuery('history/moment', { time: settled, home }),
  );
  const area = useRef<HTMLDivElement>(null);
  if (time === undefined) return <p class="panel empty">Nothing was recorded in this period.</p>;
  return (
    <section class="panel past" aria-labelledby="past-title" aria-busy={data?.time !== time}>
      <h2 id="past-title">{`The cluster on ${dateText(time)}`}</h2>
      <input
        type="range"
        aria-label="Time"
        aria-valuetext={dateText(time)}
        min={0}
        max={times.length - 1}
        value={Math.max(
          0,
          times.findLastIndex((candidate) => candidate <= time),
        )}
        onInput={(event) => onPick(times[event.currentTarget.valueAsNumber] ?? time)}
      />
      {data?.members.length === 0 && <p class="empty">Nothing was recorded at this time.</p>}
      {data && data.members.length > 0 && (
        <div class="moment">
          <ClusterMap
            area={area}
            members={data.members}
            jobs={data.jobs.toSorted((a, b) => a.pid - b.pid)}
            margin={22}
          />
          <div class="scroll">
            {data.jobs.length === 0 ? (
              <p class="empty">No job was running.</p>
            ) : (
              <SortedTable label="Jobs at that time" columns={COLUMNS} rows={data.jobs} keyOf={({ id }) => id} />
            )}
          </div>
        </div>
      )}
    </section>
  );
}

// The list of the user's sweeps. Each row leads to its sweep.
import { useState } from 'preact/hooks';
import { editNotices } from '../../../../common/display/sweep-text.ts';
import type { SweepView } from '../../../../common/model/job/submission.ts';
import { dateText } from '../format.ts';

/** The others appear on request. */
const MAX_ENDED_ROWS = 5;

interface ListProps {
  readonly sweeps: readonly SweepView[];
  readonly shown: number;
  readonly now: number;
}

/** Unfinished sweeps come first, newest first, and then those that have ended last. */
export function byUrgency(a: SweepView, b: SweepView): number {
  const end = ({ ended }: SweepView) => (ended === undefined ? Number.MAX_SAFE_INTEGER : Date.parse(ended));
  return end(b) - end(a) || b.number - a.number;
}

export function SweepList({ sweeps, shown, now }: ListProps) {
  const [showsAll, setShowsAll] = useState(false);
  const older = new Set(
    sweeps
      .filter(({ ended }) => ended !== undefined)
      .toSorted(byUrgency)
      .slice(MAX_ENDED_ROWS),
  );
  const rows = sweeps.filter((sweep) => showsAll || sweep.number === shown || !older.has(sweep)).toReversed();
  return (
    <section class="panel" aria-label="Detached sweeps">
      <ul class="rows sweeps">
        {rows.map((sweep) => (
          <li key={sweep.number}>
            <button
              type="button"
              aria-pressed={sweep.number === shown}
              onClick={() => location.assign(`#sweeps/${sweep.number}`)}
            >
              {`Sweep ${sweep.number}`}
            </button>
            <code class="cut">{sweep.command}</code>
            <progress aria-label={`Progress of sweep ${sweep.number}`} max={sweep.total || 1} value={sweep.done} />
            <span class="muted">{[statusText(sweep, now), ...editNotices(sweep)].join('; ')}</span>
          </li>
        ))}
      </ul>
      {(showsAll || rows.length < sweeps.length) && (
        <button type="button" class="more" onClick={() => setShowsAll(!showsAll)}>
          {showsAll ? 'Show fewer' : `Show all ${sweeps.length} sweeps`}
        </button>
      )}
    </section>
  );
}

function statusText({ state, paused, done, total, failed, expectedEnd, ended, text }: SweepView, now: number): string {
  const counts = `${done} of ${total}${failed > 0 ? `, ${failed} failed` : ''}`;
  if (paused === true) return `${counts}; paused`;
  // A job that hangs lets the expected end pass.
  const end = ended ?? (Date.parse(expectedEnd ?? '') > now ? expectedEnd : undefined);
  const label = ended === undefined && end !== undefined ? 'expected end' : state;
  return `${counts}; ${label}${end === undefined ? '' : ` ${dateText(Date.parse(end))}`}${text === undefined ? '' : `: ${text}`}`;
}

// The user's detached sweeps, with their progress.
import type { SweepView } from '../../../../common/model/job/submission.ts';
import { dateText } from '../format.ts';

export function Sweeps({ sweeps }: { readonly sweeps: readonly SweepView[] }) {
  if (sweeps.length === 0) return null;
  return (
    <section class="panel" aria-labelledby="sweeps-title">
      <h2 id="sweeps-title">Detached sweeps</h2>
      <ul class="rows sweeps">
        {sweeps.map((sweep) => (
          <li key={sweep.number}>
            <span>{`Sweep ${sweep.number}`}</span>
            <code class="cut">{sweep.command}</code>
            <progress aria-label={`Progress of sweep ${sweep.number}`} max={sweep.total || 1} value={sweep.done} />
            <span class="muted">{statusText(sweep)}</span>
          </li>
        ))}
      </ul>
    </section>
  );
}

function statusText({ state, done, total, failed, expectedEnd, ended, text }: SweepView): string {
  const counts = `${done} of ${total}${failed > 0 ? `, ${failed} failed` : ''}`;
  const end = ended ?? expectedEnd;
  const label = ended === undefined && end !== undefined ? 'expected end' : state;
  return `${counts}; ${label}${end === undefined ? '' : ` ${dateText(Date.parse(end))}`}${text === undefined ? '' : `: ${text}`}`;
}

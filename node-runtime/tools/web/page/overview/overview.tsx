// The overview: totals, every member, the queue and the log of migrations.
import type { ComponentChildren } from 'preact';
import { durationText } from '../../../../common/base/duration.ts';
import { isLiving } from '../../../../common/model/member/member.ts';
import { type LogEntry, MAX_MEMBERS_WITH_TRENDS, type MemberRow, type Snapshot } from '../../wire.ts';
import type { ViewProps } from '../actions.ts';
import { clockText, countText, megabytesText, millisecondsText, MOVE_REASONS, sentence } from '../format.ts';
import { memo } from '../hooks.ts';
import { Bar, MemberCard } from './member-card.tsx';

const MAX_QUEUE_SHOWN = 5;
const MAX_LOG_SHOWN = 20;

export function Overview({ snapshot, actions }: ViewProps) {
  const { members, jobs } = snapshot;
  const jobsOn = Map.groupBy(jobs, ({ host }) => host);
  const isCompact = members.length > MAX_MEMBERS_WITH_TRENDS;
  // One scale for all charts makes them comparable.
  const scale = Math.max(150, ...members.map(({ trend }) => Math.max(...trend)));
  return (
    <>
      <Problems snapshot={snapshot} />
      <Totals snapshot={snapshot} />
      <div class="overview">
        <section aria-labelledby="members-title">
          <h2 id="members-title" class="unseen">
            Members
          </h2>
          <ul class={isCompact ? 'cards compact' : 'cards'}>
            {members.map((member) => (
              <MemberCard
                key={member.id}
                member={member}
                jobs={jobsOn.get(member.name)?.length ?? 0}
                scale={isCompact ? undefined : scale}
              />
            ))}
          </ul>
        </section>
        <div class="side">
          <Queue snapshot={snapshot} actions={actions} />
          <section class="panel log" aria-labelledby="log-title">
            <h2 id="log-title">Migrations</h2>
            {snapshot.log.length === 0 && <p class="muted">No job has migrated yet.</p>}
            <ol class="rows">
              {snapshot.log.slice(0, MAX_LOG_SHOWN).map((entry) => (
                <LogLine key={entry.key} entry={entry} />
              ))}
            </ol>
          </section>
        </div>
      </div>
    </>
  );
}

function Problems({ snapshot: { problems, members, home } }: { readonly snapshot: Snapshot }) {
  const isAlone = members.filter(isLiving).length <= 1;
  if (!isAlone && problems.length === 0) return null;
  return (
    <div class="warning">
      <strong>{isAlone ? `${home} is alone.` : `${home} has a problem.`}</strong>
      {problems.length === 0 && ' Its own checks pass. Boot another PC from the same image on this network.'}
      {problems.map((problem) => (
        <p key={problem}>{sentence(problem)}</p>
      ))}
    </div>
  );
}

function Totals({ snapshot: { members, jobs, queued, waitsFor, efficiency } }: { readonly snapshot: Snapshot }) {
  const living = members.filter(isLiving);
  const total = (of: (member: MemberRow) => number) => living.reduce((sum, member) => sum + of(member), 0);
  const [cpus, busy] = [total((m) => m.cpus), total((m) => (m.cpus * (m.utilisation ?? 0)) / 100)];
  const [memory, used] = [total((m) => m.memoryMB), total((m) => m.usedMB ?? 0)];
  const running = jobs.filter(({ state }) => !['queued', 'lost', 'stopped'].includes(state));
  const halted = (['lost', 'stopped'] as const).flatMap((name) => {
    const count = jobs.filter(({ state }) => state === name).length;
    return count === 0 ? [] : `${count} ${name}`;
  });
  const down = members.length - living.length;
  const open = living.filter(({ closed }) => closed === undefined).length;
  return (
    <dl class="totals">
      <Tile name="Members" value={living.length} unit={down > 0 ? `of ${members.length}` : 'up'}>
        {`${open} take${open === 1 ? 's' : ''} jobs`}
      </Tile>
      <Tile name="CPUs busy" value={Math.round(busy)} unit={`of ${cpus}`}>
        <Bar share={busy / cpus} kind="cpu" />
      </Tile>
      <Tile name="Memory used" value={megabytesText(used)} unit={`of ${megabytesText(memory)}`}>
        <Bar share={used / memory} kind="memory" />
      </Tile>
      <Tile name="Jobs" value={running.length} unit="running">
        {halted.join(', ') || `${running.filter(({ atHome }) => !atHome).length} away from home`}
      </Tile>
      <Tile name="Queue" value={queued} unit="waiting">
        {queued === 0
          ? 'your jobs all have a host'
          : waitsFor === 'limit'
            ? 'at the limit of running jobs'
            : 'for a free CPU'}
      </Tile>
      <Tile name="Balancing efficiency" value={efficiency} unit="%">
        <Bar share={efficiency / 100} kind={efficiency < 70 ? 'hot' : 'good'} />
      </Tile>
    </dl>
  );
}

interface TileProps {
  readonly name: string;
  readonly value: string | number;
  readonly unit: string;
  readonly children: ComponentChildren;
}

function Tile({ name, value, unit, children }: TileProps) {
  return (
    <div class="panel tile">
      <dt>{name}</dt>
      <dd class="figure">
        <strong>{value}</strong> {unit}
      </dd>
      <dd class="foot">{children}</dd>
    </div>
  );
}

function Queue({ snapshot: { jobs, queued, othersQueued, time }, actions }: ViewProps) {
  const shown = jobs.filter(({ state }) => state === 'queued').slice(0, MAX_QUEUE_SHOWN);
  return (
    <section class="panel" aria-labelledby="queue-title">
      <h2 id="queue-title">Queue</h2>
      {queued + othersQueued === 0 && <p class="muted">No job is waiting.</p>}
      <ol class="rows">
        {shown.map(({ pid, command, started }) => (
          <li key={pid}>
            <button type="button" class="link" onClick={() => actions.open(pid)}>
              {pid}
            </button>
            <code class="cut">{command}</code>
            <span class="muted">{durationText(Math.max(0, time - started) / 1000)}</span>
          </li>
        ))}
      </ol>
      {queued > shown.length && <p class="muted">{`and ${countText(queued - shown.length, 'more job')}`}</p>}
      {othersQueued > 0 && <p class="muted">{`Other users have ${countText(othersQueued, 'waiting job')}.`}</p>}
    </section>
  );
}

const LogLine = memo(
  ({ entry: { time, text, move } }: { readonly entry: LogEntry }) => (
    <li class="arrives">
      <time class="muted">{clockText(time)}</time>
      {move === undefined ? (
        <span class="failed-move">{text}</span>
      ) : (
        <span class="move">
          <span class="cut">{`${move.from} → ${move.to}`}</span>
          <small class="muted">
            {`job ${move.pid}, ${MOVE_REASONS[move.why] ?? move.why}`}
            {move.frozenMs !== undefined && `, frozen ${millisecondsText(move.frozenMs)}`}
          </small>
        </span>
      )}
    </li>
  ),
  () => true,
);

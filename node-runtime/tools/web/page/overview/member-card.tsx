// One member in the overview.
import { isLiving } from '../../../../common/model/member/member.ts';
import type { MemberRow } from '../../wire.ts';
import { countText, megabytesText, sentence } from '../format.ts';
import { haveSameJson, memo } from '../hooks.ts';

/** The number of samples that fill the width of the chart. */
const TREND_POINTS = 60;
const SWITCHES = ['stay', 'lstay'] as const;

interface CardProps {
  readonly member: MemberRow;
  /** The number of the user's jobs on it. */
  readonly jobs: number;
  /** The load at the top of its chart, or undefined for no chart. */
  readonly scale: number | undefined;
}

export const MemberCard = memo(({ member, jobs, scale }: CardProps) => {
  const { name, state, self, kind, closed, immobile, settings } = member;
  const role = settings === undefined || settings.role === 'single' ? [] : [settings.role];
  const tags = [self ? 'home' : kind === 'head' ? 'head' : '', ...role, ...SWITCHES.filter((key) => settings?.[key])]
    .join(' ')
    .trim();
  return (
    <li class={`panel card ${isLiving(member) ? '' : 'down'} ${member.crowded ? 'crowded' : ''}`}>
      <div class="title">
        <span class={`lamp ${state}`} />
        <h3 class="cut" title={name}>
          {name}
        </h3>
        {tags !== '' && <span class="tag">{tags}</span>}
        <span class="muted end">{state === 'alive' ? countText(jobs, 'job') : state}</span>
      </div>
      {isLiving(member) && <Figures member={member} scale={scale} />}
      {closed !== undefined && <p class="reason">{sentence(closed)}</p>}
      {immobile !== undefined && <p class="reason">{`No migration: it ${immobile}.`}</p>}
    </li>
  );
}, haveSameJson);

function Figures({ member, scale }: Omit<CardProps, 'jobs'>) {
  const { load, demand, usedMB, memoryMB, cpus, speed, cpuType, migratesTo, adaptsTo, trend } = member;
  return (
    <>
      <div class="load">
        <span class="figure">
          <strong>{load ?? '–'}</strong>
          {' load'}
        </span>
        {scale !== undefined && <Trend trend={trend} scale={scale} />}
      </div>
      <div class="gauges">
        <span>{countText(cpus, 'CPU')}</span>
        <Bar share={(demand ?? 0) / 100} kind={member.crowded ? 'hot' : 'cpu'} />
        <span>{demand === undefined ? '–' : `${demand} %`}</span>
        <span>{megabytesText(memoryMB)}</span>
        <Bar share={(usedMB ?? 0) / memoryMB} kind="memory" />
        <span>{usedMB === undefined ? '–' : `${Math.round((100 * usedMB) / memoryMB)} %`}</span>
      </div>
      <p
        class="facts"
        title={
          cpuType &&
          `A job that starts on a CPU of type ${cpuType} can move to the types ${migratesTo.join(', ')}${adaptsTo.length > 0 ? `, and to ${adaptsTo.join(', ')} if its code allows it` : ''}`
        }
      >
        <span>{`speed ${speed ?? '–'}`}</span>
        <span class="cut">
          {cpuType === ''
            ? 'no migration'
            : `CPU ${cpuType}, moves to ${migratesTo.join(' ')}${adaptsTo.length > 0 ? ` (${adaptsTo.join(' ')})` : ''}`}
        </span>
      </p>
    </>
  );
}

function Trend({ trend, scale }: { readonly trend: readonly number[]; readonly scale: number }) {
  const first = TREND_POINTS + 1 - trend.length;
  const line = trend.map((load, at) => `${first + at},${(98 - (94 * load) / scale).toFixed(0)}`).join(' ');
  return (
    <svg class="trend" viewBox={`1 0 ${TREND_POINTS - 1} 100`} preserveAspectRatio="none" aria-hidden="true">
      <polygon points={`${first},100 ${line} ${TREND_POINTS},100`} />
      <polyline points={line} />
    </svg>
  );
}

/** A bar that repeats a figure beside it, so screen readers skip it. */
export function Bar({ share, kind }: { readonly share: number; readonly kind: 'cpu' | 'memory' | 'good' | 'hot' }) {
  return (
    <span class={`bar ${kind}`} style={{ backgroundSize: `${Math.round(100 * Math.min(1, share || 0))}% 100%` }} />
  );
}

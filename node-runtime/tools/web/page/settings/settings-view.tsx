// The settings of each member, and of all members at once, as `plumpos ctl` changes them.
import { useState } from 'preact/hooks';
import type { ControlRequest, MemberSettings, SettingsChange } from '../../../../common/model/member/member-control.ts';
import { isLiving } from '../../../../common/model/member/member.ts';
import { ROLE_MEANINGS } from '../../../../common/model/member/roles.ts';
import { MAX_SPEED, MIN_SPEED } from '../../../../common/model/cpu/speed.ts';
import type { MemberRow } from '../../wire.ts';
import type { Actions, ViewProps } from '../actions.ts';
import { sentence } from '../format.ts';
import { haveSameJson, memo } from '../hooks.ts';
import { GuestLimits, RoleChoice } from './role-settings.tsx';

const SWITCHES = ['block', 'stay', 'lstay', 'quiet'] as const;
const MEANINGS = {
  block: 'The member takes no guests.',
  stay: 'No job leaves it automatically.',
  lstay: 'Its own jobs stay at home.',
  quiet: 'It exchanges no load with others.',
  ...Object.fromEntries(Object.entries(ROLE_MEANINGS).map(([role, meaning]) => [role, `It ${meaning}.`])),
  limits:
    'An adaptive member takes guests within its hours (mon-fri 18-8, sat-sun), once keyboard and mouse are idle. ' +
    'No guest arrives at the load limit, and all guests share the CPU limit. 0 is off.',
  speed: 'A higher speed attracts more jobs. Empty means measured.',
  expel: 'Sends its guests away now.',
  bring: 'Brings its own jobs home now, and sets lstay.',
} as const;

interface RowProps {
  readonly name: string;
  readonly on: ControlRequest['on'];
  /** The settings of the members that the row stands for. */
  readonly settings: readonly MemberSettings[];
  readonly placeholder: string;
  /** Why the row cannot be changed. */
  readonly note: string | undefined;
  readonly isDisabled: boolean;
  readonly actions: Actions;
}

export function SettingsView({ snapshot: { members, refusals }, actions }: ViewProps) {
  const living = members.filter(isLiving);
  const common = { actions, isDisabled: refusals.settings !== undefined };
  const open = living.filter((member) => noteOf(member) === undefined).flatMap(({ settings }) => settings ?? []);
  return (
    <>
      {refusals.settings !== undefined && <p class="warning">{sentence(refusals.settings)}</p>}
      <div class="toolbar">
        <button type="button" class="end" disabled={common.isDisabled} onClick={() => actions.open('power')}>
          Switch off, reboot or wake…
        </button>
      </div>
      <div class="settings">
        <div class="panel">
          <Row {...common} name="All members" on="all" settings={open} placeholder="speed" note={undefined} />
          {living.map((member) => (
            <Row
              {...common}
              key={member.id}
              name={member.name}
              on={[member.id]}
              settings={member.settings ? [member.settings] : []}
              placeholder={`${member.speed ?? ''}`}
              note={noteOf(member)}
            />
          ))}
        </div>
        <dl class="panel meanings">
          {Object.entries(MEANINGS).map(([name, meaning]) => (
            <div key={name}>
              <dt>{name}</dt>
              <dd>{meaning}</dd>
            </div>
          ))}
        </dl>
      </div>
    </>
  );
}

function noteOf({ settings, self }: MemberRow): string | undefined {
  if (settings === undefined) return 'Its settings are not known yet.';
  return settings.remote || self ? undefined : "Its owner can allow changes with 'plumpos ctl remote'.";
}

const Row = memo(({ name, on, settings, placeholder, note, isDisabled, actions }: RowProps) => {
  const [showsLimits, setShowsLimits] = useState(false);
  const apply = (what: string, set: SettingsChange) => actions.control(what, { on, set });
  const toggle = (key: (typeof SWITCHES)[number]) => {
    const count = settings.filter((member) => member[key]).length;
    const state = count === 0 ? false : count === settings.length ? true : 'mixed';
    const change = () => apply(state === true ? `no${key}` : key, { [key]: state !== true });
    return (
      <button key={key} type="button" class="switch" aria-pressed={state} onClick={change}>
        {key}
      </button>
    );
  };
  const manual = on === 'all' ? undefined : settings[0]?.speed;
  return (
    <fieldset
      class={on === 'all' ? 'setting all' : 'setting'}
      aria-label={name}
      disabled={isDisabled || note !== undefined}
    >
      <div class="name">
        <strong class="cut">{name}</strong>
        {note !== undefined && <small class="muted">{note}</small>}
      </div>
      <div class="buttons">{SWITCHES.map(toggle)}</div>
      <div class="buttons">
        <RoleChoice settings={settings} apply={apply} />
        <button type="button" aria-expanded={showsLimits} onClick={() => setShowsLimits(!showsLimits)}>
          Limits
        </button>
      </div>
      <div class="buttons actions">
        <SpeedForm manual={manual} placeholder={placeholder} apply={apply} />
        <button type="button" onClick={() => actions.control('expel', { on, sweep: 'expel' })}>
          Expel
        </button>
        <button type="button" onClick={() => actions.control('bring', { on, sweep: 'bring' })}>
          Bring
        </button>
      </div>
      {showsLimits && <GuestLimits settings={settings} apply={apply} />}
    </fieldset>
  );
}, haveSameJson);

interface SpeedProps {
  readonly manual: number | undefined;
  readonly placeholder: string;
  apply(what: string, set: SettingsChange): void;
}

function SpeedForm({ manual, placeholder, apply }: SpeedProps) {
  const setSpeed = (event: SubmitEvent) => {
    event.preventDefault();
    const speed = Number(new FormData(event.target as HTMLFormElement).get('speed')) || 'measured';
    apply(`setspeed ${speed}`, { speed });
  };
  return (
    <form class="joined" onSubmit={setSpeed}>
      <input
        key={manual}
        name="speed"
        type="number"
        aria-label="Speed"
        min={MIN_SPEED}
        max={MAX_SPEED}
        placeholder={placeholder}
        defaultValue={`${manual ?? ''}`}
      />
      <button type="submit">Set speed</button>
    </form>
  );
}

// The role of a member and its limits for guests, as a part of its row in the settings.
import { localZone } from '../../../../common/model/member/hours.ts';
import type { MemberSettings, SettingsChange } from '../../../../common/model/member/member-control.ts';
import { POOL_RANGES, type Role, ROLE_MEANINGS, ROLES } from '../../../../common/model/member/roles.ts';

interface RoleProps {
  /** The settings of the members that the row stands for. */
  readonly settings: readonly MemberSettings[];
  /** @param what the change in the words of `plumpos ctl` */
  apply(what: string, set: SettingsChange): void;
}

const LABELS = { hours: 'Hours', idleSeconds: 'Idle seconds', loadLimit: 'Load limit', cpuLimit: 'CPU limit in %' };
const FIELDS = ['hours', 'idleSeconds', 'loadLimit', 'cpuLimit'] as const;

/** Returns the value that all these members have, or '' if they differ. */
function commonValue(settings: readonly MemberSettings[], key: keyof MemberSettings): string {
  const values = new Set(settings.map((member) => String(member[key])));
  return values.size === 1 ? [...values].join('') : '';
}

export function RoleChoice({ settings, apply }: RoleProps) {
  const change = (role: string) => apply(`role ${role}`, { role: role as Role });
  const current = commonValue(settings, 'role');
  return (
    <select aria-label="Role" value={current} onChange={(event) => change(event.currentTarget.value)}>
      {current === '' && (
        <option value="" disabled>
          role
        </option>
      )}
      {ROLES.map((role) => (
        <option key={role} value={role} title={ROLE_MEANINGS[role]}>
          {role}
        </option>
      ))}
    </select>
  );
}

/** Only the fields that were changed are sent, so that the others keep their values and the hours their time zone. */
export function GuestLimits({ settings, apply }: RoleProps) {
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const form = new FormData(event.target as HTMLFormElement);
    const changes = FIELDS.flatMap((key): SettingsChange[] => {
      const value = String(form.get(key)).trim();
      if (value === '' || value === commonValue(settings, key)) return [];
      return [key === 'hours' ? { hours: value, zone: localZone(Date.now()) } : { [key]: Number(value) }];
    });
    if (changes.length > 0) apply('the limits', Object.assign({}, ...changes) as SettingsChange);
  };
  return (
    <form class="limits" onSubmit={submit}>
      {FIELDS.map((key) => {
        const value = commonValue(settings, key);
        const range = key === 'hours' ? {} : { type: 'number', min: POOL_RANGES[key][0], max: POOL_RANGES[key][1] };
        return (
          <label key={`${key} ${value}`}>
            <small class="muted">{LABELS[key]}</small>
            <input name={key} defaultValue={value} {...(range as object)} />
          </label>
        );
      })}
      <button type="submit">Set limits</button>
    </form>
  );
}

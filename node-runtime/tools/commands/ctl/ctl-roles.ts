// Parses the subcommands of `plumpos ctl` that set a member's role and its limits for guests, and formats them.
import { PlumpError } from '../../../common/base/errors.ts';
import { parseHours } from '../../../common/model/member/hours.ts';
import type { SettingsChange } from '../../../common/model/member/member-control.ts';
import { POOL_RANGES, ROLE_MEANINGS, ROLES } from '../../../common/model/member/roles.ts';
import { rejectExtraArgs } from './ctl-knobs.ts';

/** Maps the names that `ctl set` accepts for guests to their settings. */
export const GUEST_NUMBERS = { idle: 'idleSeconds', 'load-limit': 'loadLimit', 'cpu-limit': 'cpuLimit' } as const;

/**
 * Translates `role ROLE`, `hours HOURS` and `set idle|load-limit|cpu-limit N`. Returns undefined for other subcommands.
 * The hours are in the time zone of the member that gets them, unless the caller adds another.
 * @throws PlumpError PLUMP_USAGE
 */
export function poolChangeOf([subcommand, ...args]: readonly string[]): SettingsChange | undefined {
  const [name = '', value] = args;
  if (subcommand === 'role') {
    rejectExtraArgs('role', args, 1);
    const role = ROLES.find((known) => known === name);
    if (role !== undefined) return { role };
    const problem = args.length === 0 ? 'a role is needed' : `'${name}' is not a role`;
    throw new PlumpError('PLUMP_USAGE', `plumpos ctl role: ${problem}`, { hint: `the roles are ${ROLES.join(', ')}` });
  }
  if (subcommand === 'hours') {
    const hours = args.join(' ').replace(/\s+/g, ' ').trim();
    parseHours(hours);
    return { hours, zone: [] };
  }
  if (subcommand !== 'set' || !Object.hasOwn(GUEST_NUMBERS, name)) return undefined;
  rejectExtraArgs(`set ${name}`, args, 2);
  const key = GUEST_NUMBERS[name as keyof typeof GUEST_NUMBERS];
  const [min, max] = POOL_RANGES[key];
  const number = /^\d+$/.test(value ?? '') ? Number(value) : Number.NaN;
  if (number >= min && number <= max) return { [key]: number };
  const given = value === undefined ? '' : `, not '${value}'`;
  throw new PlumpError('PLUMP_USAGE', `plumpos ctl set ${name}: VALUE is a whole number from ${min} to ${max}${given}`);
}

/** Returns the lines of `plumpos ctl` about the role: its meaning, and why the member takes no guests now. */
export function roleLines({ role: name, closed }: Readonly<Record<string, unknown>>): string[] {
  const role = ROLES.find((known) => known === name);
  if (role === undefined) return [];
  const now = role === 'adaptive' && typeof closed === 'string' ? [`now: ${closed}`] : [];
  return [`role ${role}: ${ROLE_MEANINGS[role]}`, ...now];
}

/** Returns a note for a change that will not last, or has no effect with the member's other settings. */
export function noEffectNote(change: SettingsChange, now: Readonly<Record<string, unknown>>): string | undefined {
  if (now['unsaved'] === true)
    return 'warning: no other member has stored this setting yet, and this node forgets it when it reboots';
  const isForAdaptive = change.hours !== undefined || change.idleSeconds !== undefined;
  if (isForAdaptive && now['role'] !== 'adaptive') return "this applies only after 'plumpos ctl role adaptive'";
  const takesGuests = change.role !== undefined && change.role !== 'half-duplex' && change.role !== 'off';
  return takesGuests && now['block'] === true ? "it takes no guests until 'plumpos ctl noblock'" : undefined;
}

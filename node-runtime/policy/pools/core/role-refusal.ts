// Decides whether a member's role lets it have guests now.
import { durationText } from '../../../common/base/duration.ts';
import type { Role } from '../../../common/model/member/roles.ts';

export interface RoleSettings {
  readonly role: Role;
  readonly hours: string;
  readonly idleSeconds: number;
}

/** What an adaptive member knows about its owner. */
export interface OwnerState {
  readonly isWithinHours: boolean;
  /** Keyboard and mouse have been idle for long enough, or are ignored. */
  readonly isAway: boolean;
}

/** Returns why the member has no guests, as a phrase that follows its name, or undefined if it may have some. */
export function roleRefusal({ role, hours, idleSeconds }: RoleSettings, owner: OwnerState): string | undefined {
  if (role === 'half-duplex' || role === 'off') return `takes no guests (role ${role})`;
  if (role !== 'adaptive') return undefined;
  if (!owner.isWithinHours) return `takes guests only during ${hours.slice(0, 200)} (role adaptive)`;
  if (owner.isAway) return undefined;
  return `takes no guests until its keyboard and mouse have been idle for ${durationText(idleSeconds)} (role adaptive)`;
}

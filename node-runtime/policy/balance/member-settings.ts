// The balancer's settings on a real member.
import { BALANCE, type BalanceSettings } from './core/settings.ts';
import type { MemberBalanceDeps } from './member-balance-deps.ts';

/** The reply timeout allows for busy or slow PCs. A round ends earlier once all members have replied. */
const ROUND_MS = 500;
/** A reservation must last while the home checks the job and the target. */
const RESERVE_MS = 10_000;
/** A resting member must still hear of the others within {@link BalanceSettings.maxAgeMs}. */
const REST_PERIODS = 6;

/** Adapts the defaults to real machines: slower replies, and no more concurrent migrations than homes allow. */
export function settingsOf({ moves }: MemberBalanceDeps): BalanceSettings {
  return {
    ...BALANCE,
    roundMs: ROUND_MS,
    reserveMs: RESERVE_MS,
    restPeriods: REST_PERIODS,
    outgoingShare: 0,
    get outgoing() {
      return moves();
    },
  };
}

// The features that take part in the start, the dump and the restore of every guest.
import { LOCKS_HOOK } from './files/home-locks.ts';
import { MFS_HOOK } from './files/mfs-hook.ts';
import { GUARD_HOOK } from './guard/guard-hook.ts';
import type { GuestHook } from './guest-hook.ts';
import { CONNECTIONS_HOOK } from './source/connections-hook.ts';
import { LABELS_HOOK } from './source/labels-hook.ts';
import { RESET_HOOK } from './source/reset-hook.ts';
import { PID_COUNTER_HOOK } from './tasks/pid-counter-hook.ts';
import { STAND_INS_HOOK } from './tasks/stand-ins-hook.ts';
import { FENCE_HOOK } from './files/fence-hook.ts';

/**
 * The hooks are called in this order. The guard must write the registers of the restored threads before the hook for
 * locks injects system calls into them.
 */
export const GUEST_HOOKS: readonly GuestHook[] = [
  MFS_HOOK,
  GUARD_HOOK,
  FENCE_HOOK,
  LOCKS_HOOK,
  RESET_HOOK,
  PID_COUNTER_HOOK,
  STAND_INS_HOOK,
  CONNECTIONS_HOOK,
  LABELS_HOOK,
];

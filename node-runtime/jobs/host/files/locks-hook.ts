// Passes a guest's file locks from the source to the target, or back to the source after an abort.
import type { GuestHook } from '../guest-hook.ts';
import { readLocks, relockGuest } from './guest-locks.ts';
import { adoptHomeLocks, ownHomeLocks } from './home-locks.ts';

export const LOCKS_HOOK: GuestHook = {
  beforeDump: (guest) => async (dump) => ({ ...dump, quiet: { ...dump.quiet, locks: await readLocks(guest) } }),
  async beforeResume(guest) {
    await relockGuest(guest);
    await ownHomeLocks(guest);
  },
  restored: adoptHomeLocks,
  beforeGo: ownHomeLocks,
};

// Passes a guest's file locks from the source to the target, or back to the source after an abort.
import type { GuestHook } from '../guest-hook.ts';
import { readLocks, relockGuest } from './guest-locks.ts';
import { adoptHomeLocks, ownHomeLocks } from './home-locks.ts';
import { readMappedLocks } from './mapped-locks.ts';

export const LOCKS_HOOK: GuestHook = {
  beforeDump: (guest) => async (dump) => {
    const [locks, homeLocks] = await Promise.all([readLocks(guest), readMappedLocks(guest)]);
    return { ...dump, quiet: { ...dump.quiet, locks }, homeLocks };
  },
  async beforeResume(guest) {
    await relockGuest(guest);
    await ownHomeLocks(guest);
  },
  restored: adoptHomeLocks,
  beforeGo: ownHomeLocks,
};

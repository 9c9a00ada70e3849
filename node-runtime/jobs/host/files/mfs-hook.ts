// Carries what /mfs knows about a guest through its dump and its restore.
import type { GuestHook } from '../guest-hook.ts';
import { tasksOf } from '../tasks/guest-tasks.ts';
import { readLastExecs, writeLastExecs } from './last-execs.ts';
import { mfsLockObstacles } from './mfs-obstacles.ts';

export const MFS_HOOK: GuestHook = {
  beforeDump: (guest) => (dump) => ({ ...dump, execs: readLastExecs(guest, tasksOf(guest)) }),
  obstacles: mfsLockObstacles,
  beforeRestore: writeLastExecs,
};

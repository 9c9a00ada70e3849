// Takes a guest's tasks from the features that trace them, before a dump or an abort.
import type { Guest } from '../guest.ts';
import { GUEST_HOOKS } from '../hooks.ts';
import { untilStopped } from '../tasks/guest-tasks.ts';

/** Returns true if that has stopped all tasks. */
export async function releaseTasks(guest: Guest): Promise<boolean> {
  let areStopped = false;
  for (const hook of GUEST_HOOKS) if (await hook.releaseTasks?.(guest)) areStopped = true;
  if (areStopped) await untilStopped(guest);
  return areStopped;
}

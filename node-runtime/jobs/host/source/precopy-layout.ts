// Makes CRIU send all memory of a task whose pages may have moved since the previous round.
import type { PageLayout } from '../../../system/criu/wire/page-server.ts';
import type { Guest } from '../guest.ts';
import { tasksOf } from '../tasks/guest-tasks.ts';

/** CRIU first asks for a task's parent images while the task is frozen, and before it resets the dirty bits. */
export function withMovedPages(guest: Guest, layout: PageLayout): PageLayout {
  const inPlace = new Map<number, boolean>();
  let hostPids: ReadonlyMap<number, number> | undefined;
  return {
    ...layout,
    hasParent: (owner) => {
      if (owner.isShared) return false;
      const pid = Number(owner.id);
      if (hostPids === undefined) {
        hostPids = new Map(tasksOf(guest).map((task) => [task.pid, task.hostPid]));
        guest.pageTables.forgetOthers([...hostPids.values()]);
      }
      if (!inPlace.has(pid)) inPlace.set(pid, guest.pageTables.areInPlace(hostPids.get(pid) ?? 0));
      return inPlace.get(pid) === true && layout.hasParent(owner);
    },
  };
}

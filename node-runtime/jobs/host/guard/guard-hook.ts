// Starts and ends a guest's guard around its launch, dump and restore, and adapts the guest to the target's CPU.
import type { ImageTarget } from '../../../common/model/job/guest.ts';
import type { TaskStatus } from '../../../common/model/job/task.ts';
import { Refusal } from '../../../common/model/obstacles/refusal.ts';
import { obstacle } from '../../../common/model/obstacles/obstacle.ts';
import type { Guest } from '../guest.ts';
import type { CompleteDump, GuestHook } from '../guest-hook.ts';
import { tasksOf, untilStopped } from '../tasks/guest-tasks.ts';
import { adaptGuest, smallSignalStack, writeVectorRegisters } from './adapt-guest.ts';
import { watchContainers } from './containers.ts';
import { releaseGuard, runGuard, startGuardForLaunch } from './guard.ts';
import { guardOf } from './guard-state.ts';

export const GUARD_HOOK: GuestHook = {
  beforeLaunch: startGuardForLaunch,
  stoppedTasks: (guest) => guardOf(guest)?.stopped ?? [],
  // After an abort the guard may be on its way out, so it is always replaced.
  releaseTasks: releaseGuard,
  beforeDump: adaptIfAsked,
  restored: writeVectorRegisters,
  continueTasks: (guest, programs) => (guest.spec.guard === undefined ? undefined : continueGuarded(guest, programs)),
};

/** A checkpoint goes on without an adaptation that is refused. */
async function adaptIfAsked(guest: Guest, to: ImageTarget): Promise<CompleteDump> {
  const { adapt } = to;
  if (adapt === undefined) return (dump) => dump;
  const refusal = await adaptGuest(guest, adapt);
  await untilStopped(guest);
  checkAdapted(to, refusal);
  return (dump) => (checkAdapted(to, refusal ?? smallSignalStack(guest, adapt)) ? { ...dump, isAdapted: true } : dump);
}

/** Returns whether there is no refusal. @throws PlumpError PLUMP_REFUSED if a migration has one */
function checkAdapted(to: ImageTarget, refusal: string | undefined): boolean {
  if (refusal === undefined || to.checkpoint !== undefined) return refusal === undefined;
  throw new Refusal([obstacle('not-adapted', { cause: refusal })]);
}

/** The previous agent may have started the guard already. */
async function continueGuarded(guest: Guest, programs: readonly TaskStatus[]): Promise<void> {
  const pids = programs.map(({ hostPid }) => String(hostPid));
  watchContainers(guest);
  if (guardOf(guest) === undefined) await runGuard(guest, ['continue', ...pids], []);
  for (const { pid, hostPid } of tasksOf(guest)) if (pid === 1) process.kill(hostPid, 'SIGCONT');
}

// Connects this member's role and limits to its guests, its input devices and its own jobs.
import os from 'node:os';
import { nodeLoad } from '../../policy/balance/core/load/node-load.ts';
import type { MemberBalance } from '../../policy/balance/member-balance.ts';
import { messageOf } from '../../common/base/errors.ts';
import type { Home } from '../../jobs/home/core/home.ts';
import type { Guests } from '../../jobs/host/guests.ts';
import type { HomeOps } from '../../common/model/job/guest-ops.ts';
import { GUESTS_FOLDER } from '../../common/model/job/guest-paths.ts';
import { PATHS } from '../../common/model/paths.ts';
import { homeRoleBlocker } from '../../common/model/member/roles.ts';
import { guardMemory } from '../../policy/pools/guard-memory.ts';
import { InputDevices } from '../../policy/pools/linux/input-devices.ts';
import { startThawWatchdog } from '../../policy/pools/linux/thaw-watchdog.ts';
import { Pool } from '../../policy/pools/pool.ts';
import type { JobsDeps } from './jobs-deps.ts';
import { moveOf } from '../../jobs/job/core/job.ts';

export function startPool(deps: JobsDeps, guests: Pick<Guests, 'all'>, homeOf: (member: string) => HomeOps): Pool {
  return new Pool({
    ...deps,
    guests: () => guests.all().filter(({ atHome }) => !atHome),
    cpus: () => os.availableParallelism(),
    takeAway: (ref) => homeOf(ref.home).takeAway(ref),
    startWatchdog: () => startWatchdog(deps),
    openInput: () => new InputDevices(),
    awayFile: `${PATHS.run}/owner-away`,
  });
}

export function startMemoryGuard(
  deps: JobsDeps,
  guests: Pick<Guests, 'all' | 'endedOrphans'>,
  homeOf: (member: string) => HomeOps,
) {
  return guardMemory({
    ...deps,
    cgroups: PATHS.jobCgroups,
    guests: () => guests.all(),
    endedOrphans: guests.endedOrphans,
    homeOf,
    startWatchdog: () => startWatchdog(deps),
  });
}

function startWatchdog({ log }: JobsDeps): Disposable {
  return startThawWatchdog(GUESTS_FOLDER, (error) =>
    log.warn('the watchdog for frozen guests failed', { error: error.message }),
  );
}

/** Returns the CPU limit of all guests together, where 100 is one CPU, or undefined if there is none. */
export function guestCpuPercent({ settings }: JobsDeps): number | undefined {
  const { cpuLimit } = settings.get();
  return cpuLimit < 100 ? cpuLimit * os.availableParallelism() : undefined;
}

/** Returns the reason to refuse guests if this member has reached its load limit. */
export function loadRefusal(
  { settings, overlay }: JobsDeps,
  balance: Pick<MemberBalance, 'loadOf'>,
): string | undefined {
  const { loadLimit } = settings.get();
  const own = loadLimit > 0 ? balance.loadOf(overlay.self.overlay)?.figures : undefined;
  const load = own === undefined ? undefined : nodeLoad(own, 0).load;
  if (load === undefined || load < loadLimit) return undefined;
  return `takes no more guests: its load of ${load} has reached its load-limit of ${loadLimit}`;
}

/** After a change of this member's role, brings its jobs home from the members on which they may no longer run. */
export function recallOnRoleChange({ settings, members, events }: JobsDeps, home: Home): Disposable {
  let { role } = settings.get();
  return settings.onChange(() => {
    if (role === settings.get().role) return;
    ({ role } = settings.get());
    for (const job of home.away()) {
      const host = members().find(({ overlay }) => overlay === (moveOf(job)?.to ?? job.host));
      if (host?.self === true || homeRoleBlocker(role, host?.role) === undefined) continue;
      const { pid } = job.deputy;
      home.bring(job).catch((error: unknown) => {
        const text = `job ${pid} cannot return to its home, whose role is now ${role}: ${messageOf(error)}`;
        events.publish('job.stays', text, { pid });
      });
    }
  });
}

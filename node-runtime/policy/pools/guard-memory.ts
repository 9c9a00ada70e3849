// Connects the memory guard to the guests' cgroups and homes.
import os from 'node:os';
import type { Guest } from '../../jobs/host/guest.ts';
import { missingControllers } from '../../jobs/host/linux/guest-cgroup.ts';
import { availableBytes, freeDiskSwapBytes } from '../../system/linux/memory-state.ts';
import type { HomeOps } from '../../common/model/job/guest-ops.ts';
import { type GuardedGuest, MemoryGuard, type MemoryGuardDeps } from './core/memory-guard.ts';
import { ownProtectedCache, readCgroupMemory } from '../../system/linux/process/cgroup-memory.ts';
import { openMemoryAlarm, setMemoryHigh } from './linux/memory-alarm.ts';
import { EndedOrphans } from '../../jobs/host/ended-orphans.ts';

export interface GuardMemoryDeps extends Pick<MemoryGuardDeps, 'clock' | 'log'> {
  /** The parent directory of the guests' cgroups. */
  readonly cgroups: string;
  guests(): readonly Guest[];
  readonly endedOrphans: EndedOrphans;
  homeOf(member: string): HomeOps;
  /** Starts the process that thaws the guests and lifts the alarm's limit if this agent dies. */
  startWatchdog(): Disposable;
}

/** Returns undefined without the memory controller, and on a 32-bit member: no job can leave it, and it needs its swap. */
export function guardMemory(deps: GuardMemoryDeps): MemoryGuard | undefined {
  const { cgroups, clock, log } = deps;
  if (process.arch !== 'x64' || missingControllers(cgroups).includes('memory')) return undefined;
  // The previous agent may have died together with its watchdog.
  setMemoryHigh(cgroups, undefined);
  const known = new WeakMap<Guest, GuardedGuest>();
  const guardedOf = (guest: Guest) => {
    const result = known.get(guest) ?? guarded(guest, deps);
    known.set(guest, result);
    return result;
  };
  return new MemoryGuard({
    guests: () => deps.guests().map(guardedOf),
    member: () => ({
      total: os.totalmem(),
      available: availableBytes(),
      protectedCache: ownProtectedCache(),
      diskSwap: freeDiskSwapBytes(),
    }),
    openAlarm: (ring) => openMemoryAlarm(cgroups, deps.startWatchdog(), ring),
    clock,
    log,
  });
}

function guarded(guest: Guest, { homeOf, endedOrphans }: GuardMemoryDeps): GuardedGuest {
  const { ref, cgroup, restraint, atHome } = guest;
  return {
    atHome,
    runs: () => guest.record.state === 'running',
    hasOwnLimit: () => guest.record.spec?.limits.memoryBytes !== undefined,
    size: () => cgroup.memoryBytes,
    memory: () => readCgroupMemory(cgroup.directory),
    hold(isHeld) {
      restraint.isHeld = isHeld;
      if (isHeld) restraint.freeze();
      else restraint.thaw();
    },
    isOrphan: () => restraint.isOrphan && guest.record.spec !== undefined && endedOrphans.causeOf(ref) === undefined,
    end() {
      endedOrphans.add(ref, 'it needed the memory while the home of the job was away');
      cgroup.killNow();
    },
    limit: (bytes) => cgroup.limitMemory(bytes),
    leave: () => homeOf(ref.home).findRoom(ref, cgroup.memoryBytes),
  };
}

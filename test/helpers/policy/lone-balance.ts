// The real balancer for a cluster of one. It measures the jobs, and ignores all other load on this machine.
import { OPEN_KNOBS } from '#runtime/policy/balance/core/knobs.ts';
import { BALANCE } from '#runtime/policy/balance/core/settings.ts';
import { readGuests } from '#runtime/policy/balance/guest-readings.ts';
import { cpuTimeReader } from '#runtime/policy/balance/linux/cpu-times.ts';
import { MemberBalance } from '#runtime/policy/balance/member-balance.ts';
import type { Clock } from '#runtime/common/base/clock.ts';
import type { Log } from '#runtime/common/base/log.ts';
import type { Guest } from '#runtime/jobs/host/guest.ts';
import { DECAY } from '#runtime/common/model/member/decay.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';

export function loneBalance(self: NodeView, cpus: number, guests: () => readonly Guest[], clock: Clock, log: Log) {
  // A queued job normally starts after 30 s even without a slot. An emulated PC can take that long to list it twice.
  Object.assign(BALANCE, { stallMs: 3_600_000 });
  const { waits } = cpuTimeReader(clock)();
  return new MemberBalance({
    self: self.overlay,
    members: () => [self],
    read: () => ({
      cpu: { ms: 0, waits },
      memory: { somePercent: 0, minutePercent: 0, protectedMB: 0, freeMB: 1024, totalMB: 2048 },
      guests: readGuests(guests(), clock, waits),
    }),
    cpus: () => cpus,
    speed: () => 10_000,
    knobs: () => OPEN_KNOBS,
    decay: () => DECAY,
    moves: () => 2,
    send: () => {},
    hosts: () => new Set(),
    homeOf: () => {
      throw new Error('a cluster of one has no member to migrate to');
    },
    firstVersion: 1,
    clock,
    random: Math.random,
    log,
  });
}

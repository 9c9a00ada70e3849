// Starts the balancer of this machine with its Linux readings and its overlay socket.
import os from 'node:os';
import type { Clock } from '../../common/base/clock.ts';
import type { Log } from '../../common/base/log.ts';
import { VERSIONS_PER_SECOND } from './core/balance-context.ts';
import { CLOSED_KNOBS, type Knobs } from './core/knobs.ts';
import { STANDARD_SPEED } from '../../common/model/cpu/speed.ts';
import type { HomeOps } from '../../common/model/job/guest-ops.ts';
import type { NodeView } from '../../common/model/member/member.ts';
import { cpuTimeReader } from './linux/cpu-times.ts';
import { FileTraffic } from './linux/file-traffic.ts';
import { memoryState } from '../../system/linux/memory-state.ts';
import type { Guest } from '../../jobs/host/guest.ts';
import type { SettingsFile } from '../settings/job-settings.ts';
import type { Overlay } from '../../network/overlay/overlay.ts';
import { readGuests } from './guest-readings.ts';
import { openLoadSocket } from './load-socket.ts';
import { MemberBalance } from './member-balance.ts';
import type { Speed } from './speed.ts';

export interface StartBalanceDeps {
  readonly overlay: Pick<Overlay, 'self' | 'udpSocket'>;
  members(): readonly NodeView[];
  guests(): readonly Guest[];
  /** Returns the overlay addresses of the members that host jobs of this home. */
  hosts(): ReadonlySet<string>;
  homeOf(member: string): HomeOps;
  readonly settings: SettingsFile;
  /** No job arrives or leaves until the speed is known. */
  readonly speed: Pick<Speed, 'known' | 'measuringUntilMs' | 'layout' | 'followClock'>;
  /** Returns why this member cannot take guests, or undefined if it can. */
  unfit(): string | undefined;
  readonly clock: Clock;
  readonly log: Log;
}

/** The CPU count rarely changes, so it is refreshed only once in this many readings. */
const CPU_COUNT_READINGS = 10;

/** Runs the balancer of this machine on the overlay. */
export function startBalance(deps: StartBalanceDeps): MemberBalance {
  const { overlay, members, guests, hosts, homeOf, settings, clock, log } = deps;
  const socket = openLoadSocket(overlay, log, (from, bytes) => balance.receive(from, bytes));
  // The count is cached: it is needed dozens of times a second, and each system query reads the cgroup quotas.
  let [cpus, readings] = [os.availableParallelism(), 0];
  const traffic = new FileTraffic();
  const cpuTimes = cpuTimeReader(clock);
  const balance = new MemberBalance({
    self: overlay.self.overlay,
    members,
    read: () => {
      deps.speed.followClock();
      const cpu = { ...cpuTimes(), measuringUntilMs: deps.speed.measuringUntilMs() };
      if (++readings % CPU_COUNT_READINGS === 0) cpus = os.availableParallelism();
      return { cpu, memory: memoryState(), guests: traffic.addTo(readGuests(guests(), clock, cpu.waits)) };
    },
    cpus: () => cpus,
    // Under a cgroup quota, the member may have no more CPUs than fast cores, and then they are all alike.
    layout: () => {
      const layout = deps.speed.layout();
      return layout && cpus > layout.fastCores ? { ...layout, cores: Math.min(cpus, layout.cores) } : undefined;
    },
    // Under a CPU limit, guests run as they would on a slower machine.
    speed: () => Math.ceil(((deps.speed.known() ?? STANDARD_SPEED) * settings.get().cpuLimit) / 100),
    knobs: () => (deps.speed.known() === undefined ? CLOSED_KNOBS : knobsOf(settings, deps.unfit())),
    decay: () => settings.decay(),
    moves: () => settings.get().moves,
    send: socket.send,
    close: () => socket[Symbol.dispose](),
    hosts,
    homeOf,
    // Uptime is enough, because the overlay key, and with it this member's identity, changes at each boot.
    firstVersion: 1 + Math.floor(VERSIONS_PER_SECOND * os.uptime()),
    clock,
    random: Math.random,
    log,
  });
  return balance;
}

function knobsOf(settings: SettingsFile, unfit: string | undefined): Knobs {
  const { stay, lstay, brought, block, quiet, loadLimit } = settings.get();
  return {
    stay: stay === true,
    lstay: lstay === true || brought === true,
    block: block === true || unfit !== undefined,
    quiet: quiet === true,
    loadLimit,
  };
}

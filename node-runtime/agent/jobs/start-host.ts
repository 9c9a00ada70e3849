// Wires up this member as a host: its guests, its role and limits, and the guard on the requests of homes.
import type { MemberBalance } from '../../policy/balance/member-balance.ts';
import { withReservations } from '../../policy/balance/reserved-capacity.ts';
import { Late } from '../../common/base/late.ts';
import { openCheckpoints } from '../../policy/checkpoint/open-checkpoints.ts';
import { HostLiveness } from '../../jobs/home/core/hosts/host-liveness.ts';
import { HostRequestGuard } from '../../jobs/host/core/host-request-guard.ts';
import { guestMoves } from '../../jobs/host/guest-moves.ts';
import { startGuests } from '../../jobs/host/start-guests.ts';
import type { HomeOps, ImageReceiver } from '../../common/model/job/guest-ops.ts';
import { PATHS } from '../../common/model/paths.ts';
import { isLiving } from '../../common/model/member/member.ts';
import type { MemoryGuard } from '../../policy/pools/core/memory-guard.ts';
import { withFaults } from '../../network/rpc/faults.ts';
import type { JobsDeps } from './jobs-deps.ts';
import type { Connections } from './open-connections.ts';
import { memberFileOf } from './start-home.ts';
import { guestCpuPercent, startMemoryGuard, startPool } from './start-pool.ts';

export const LEAVING_REASON = 'leaves the cluster';
/** A restarted agent needs some seconds to find the homes of its guests again. */
const AWAY_MS = 10_000;

/** What a host calls in the parts that start after it. */
interface HostPeers {
  readonly homeOf: (member: string) => HomeOps;
  readonly balance: () => MemberBalance;
  readonly isLeaving: () => boolean;
}

export function startHost(services: AsyncDisposableStack, deps: JobsDeps, connections: Connections, peers: HostPeers) {
  const { clock, settings } = deps;
  const { nameOf, images, network } = connections;
  const self = deps.overlay.self.overlay;
  // Images for home's disk take the same way as those for a guest, so the store sits between the two ends.
  const guestReceiver = new Late<ImageReceiver>('host');
  const { store, receiver, send } = openCheckpoints({ ...deps, self, send: images.send, guests: guestReceiver.get });
  const silentMs = silenceOf(deps);
  const guests = services.use(
    startGuests({
      network,
      clock,
      send,
      cgroups: PATHS.jobCgroups,
      homeOf: peers.homeOf,
      accepts: (home) => closedFor(home) === undefined,
      added: () => memoryGuard?.guestAdded(),
      ended: (ref) => peers.balance().ended(ref),
      moved: guestMoves(deps.events, self, nameOf),
      silentMs,
      isAway: (home) =>
        silentMs(home) > AWAY_MS && !deps.members().some((one) => one.overlay === home && isLiving(one)),
      cpuFlags: deps.members().find((member) => member.self)?.cpuFlags ?? [],
      criu: () => deps.migration.program,
      criuVersion: () => deps.migration.status.criu || undefined,
      guestCpuPercent: () => guestCpuPercent(deps),
      log: deps.log.child({ service: 'guests' }),
    }),
  );
  const pool = services.use(startPool(deps, guests, peers.homeOf));
  const memoryGuard: MemoryGuard | undefined = services.use(startMemoryGuard(deps, guests, peers.homeOf));
  const unfit = () => pool.refusal ?? deps.unfit();
  const host = withReservations(withFaults('guests', guests), peers.balance);
  guestReceiver.set(host);
  const closedFor = (home: string): string | undefined => {
    if (peers.isLeaving()) return LEAVING_REASON;
    if (home === self) return undefined;
    return settings.get().block === true ? 'takes no guests (plumpos ctl noblock)' : unfit();
  };
  return { guests, guard: new HostRequestGuard(host, closedFor), receiver, checkpoints: store, unfit };
}

/** Returns a function that gives a home's time of silence. It is infinite once the home has left or rebooted. */
function silenceOf(deps: JobsDeps): (member: string) => number {
  const { clock, members } = deps;
  const liveness = new HostLiveness(clock, { ...memberFileOf(deps), save: () => {} });
  return (member) => {
    const listed = members();
    liveness.see(listed);
    if (liveness.statusOf(member) !== 'there') return Number.POSITIVE_INFINITY;
    const view = listed.find(({ overlay }) => overlay === member);
    if (view?.state === 'alive') liveness.heard(member);
    else liveness.asked(member);
    return view?.state === 'alive' ? view.silentMs : liveness.silentMs(member);
  };
}

// Wires up this member's balancer, and the load that it reports to others.
import { nodeLoad } from '../../policy/balance/core/load/node-load.ts';
import type { MemberBalance } from '../../policy/balance/member-balance.ts';
import { MemberLoads } from '../../policy/balance/member-loads.ts';
import { startBalance } from '../../policy/balance/start-balance.ts';
import type { Home } from '../../jobs/home/core/home.ts';
import type { Guests } from '../../jobs/host/guests.ts';
import { machineLoad } from '../../system/linux/load.ts';
import { unusedMB } from '../../system/linux/memory-state.ts';
import type { HomeOps } from '../../common/model/job/guest-ops.ts';
import type { MemberLoad } from '../../common/model/job/guest.ts';
import type { MemberClient } from '../../network/rpc/member-client.ts';
import { missingControllers } from '../../jobs/host/linux/guest-cgroup.ts';
import { PATHS } from '../../common/model/paths.ts';
import type { JobsDeps } from './jobs-deps.ts';
import { LEAVING_REASON } from './start-host.ts';
import { loadRefusal } from './start-pool.ts';

interface BalancerPeers {
  readonly guests: Pick<Guests, 'all'>;
  readonly client: Pick<MemberClient, 'load'>;
  readonly home: () => Home;
  readonly homeOf: (member: string) => HomeOps;
  readonly isLeaving: () => boolean;
}

export function startBalancer(services: AsyncDisposableStack, deps: JobsDeps, peers: BalancerPeers) {
  const { guests, client, home, homeOf, isLeaving } = peers;
  const hosts = () =>
    new Set(
      home()
        .away()
        .map(({ host }) => host),
    );
  const balance: MemberBalance = services.use(startBalance({ ...deps, guests: () => guests.all(), hosts, homeOf }));
  const unfit = () => (isLeaving() ? LEAVING_REASON : (deps.unfit() ?? loadRefusal(deps, balance)));
  const loadAt = async (member: string) =>
    member === deps.overlay.self.overlay ? ownLoad({ ...deps, unfit }, balance) : await client.load(member);
  const known = (member: string) => {
    const load = balance.loadOf(member);
    return load && nodeLoad(load.figures, load.ageMs);
  };
  const loads = new MemberLoads({ known, ask: async (member) => (await loadAt(member)).figures, clock: deps.clock });
  return { balance, unfit, loadAt, loads };
}

function ownLoad(deps: JobsDeps, balance: MemberBalance): MemberLoad {
  const closed = deps.settings.get().block === true ? 'takes no guests' : deps.unfit();
  const own = balance.loadOf(deps.overlay.self.overlay);
  const figures = own && { figures: { ...own.figures, unusedMB: unusedMB() } };
  const immobile = deps.migration.status.reason;
  const unenforced = missingControllers(PATHS.jobCgroups);
  return {
    ...machineLoad(),
    ...(unenforced.length > 0 && { unenforced }),
    ...(closed === undefined ? {} : { closed }),
    ...(immobile === undefined ? {} : { immobile }),
    ...figures,
  };
}

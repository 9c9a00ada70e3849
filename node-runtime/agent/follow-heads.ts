import { PlumpError } from '../base/errors.ts';
import { setWallClock, slewWallClock } from '../linux/wall-clock.ts';
import type { Cluster } from './cluster.ts';
import { NodeClock, type NodeClockDeps } from './node-clock.ts';

/** From now on this node's clock goes with the heads'. */
export function followHeads(deps: Pick<NodeClockDeps, 'clock' | 'log' | 'publish'> & { readonly cluster: Cluster }) {
  const { cluster, ...rest } = deps;
  const jobs = () => cluster.session?.jobs;
  return new NodeClock({
    ...rest,
    members: () => cluster.views(),
    async ask(member) {
      const now = jobs();
      if (now === undefined) throw new PlumpError('PLUMP_BUSY', 'the job services have not started yet');
      return now.timeAt(member);
    },
    busy() {
      const now = jobs();
      const guests = now?.guests.all().some(({ isUnkillable }) => !isUnkillable);
      return guests === true || now?.home.jobs().some(({ end }) => end === undefined) === true;
    },
    clear: () => void jobs()?.expel(),
    renew: (change) => cluster.renew(change),
    set: setWallClock,
    slew: slewWallClock,
  });
}

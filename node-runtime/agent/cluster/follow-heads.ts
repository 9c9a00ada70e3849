// Connects NodeClock to the running cluster and to the kernel's clock.
import { PlumpError } from '../../common/base/errors.ts';
import { setWallClock, slewWallClock } from '../../system/linux/wall-clock.ts';
import type { Cluster } from './cluster.ts';
import { NodeClock, type NodeClockDeps } from './node-clock.ts';
import { hasEnded } from '../../jobs/job/core/job-state.ts';

/** Starts to synchronise this node's clock with a head's. */
export function followHeads(deps: Pick<NodeClockDeps, 'clock' | 'log' | 'publish'> & { readonly cluster: Cluster }) {
  const { cluster, ...rest } = deps;
  const jobs = () => cluster.session?.jobs;
  return new NodeClock({
    ...rest,
    members: () => cluster.views(),
    async ask(member) {
      const running = jobs();
      if (running === undefined) throw new PlumpError('PLUMP_BUSY', 'the job services have not started yet');
      return running.timeAt(member);
    },
    busy() {
      const running = jobs();
      const guests = running?.guests.all().some(({ isUnkillable }) => !isUnkillable);
      return guests === true || running?.home.jobs().some((job) => !hasEnded(job)) === true;
    },
    expel: () => void jobs()?.expel(),
    renew: (change) => cluster.renew(change),
    set: setWallClock,
    slew: slewWallClock,
  });
}

// Connects a head's history to its members, jobs and events.
import path from 'node:path';
import type { Clock } from '../common/base/clock.ts';
import type { EventRing } from '../common/events/events.ts';
import { History } from '../policy/history/history.ts';
import type { Cluster } from './cluster/cluster.ts';
import { hasEnded } from '../jobs/job/core/job-state.ts';

/**
 * Starts recording in the state directory. It uses only what the agent already knows, and sends no request.
 * @param cluster starts later and stops earlier, because jobs end at both times
 */
export function startHistory(
  stateDirectory: string,
  cluster: () => Cluster | undefined,
  events: EventRing,
  clock: Clock,
): History {
  const jobs = () => cluster()?.session?.jobs;
  const history = new History({
    file: path.join(stateDirectory, 'history.db'),
    clock,
    members: () => jobs()?.loads.views(cluster()?.views() ?? []) ?? [],
    jobs() {
      const home = jobs()?.home;
      return home?.jobs().flatMap((job) => (!hasEnded(job) ? [home.view(job)] : [])) ?? [];
    },
    queuedUsers: () =>
      jobs()
        ?.home.queued()
        .map(({ request }) => request.spec.user.uid) ?? [],
    publish: (type, text) => events.publish(type, text),
  });
  events.observe((event) => history.observe(event));
  return history;
}

// Starts the test of CRIU once the member has joined, so that it never delays joining, and announces the result.
import type { MigrationSupport } from '../../system/criu/migration-support.ts';
import type { EventRing } from '../../common/events/events.ts';
import { migrationText } from '../../common/display/migration-text.ts';
import type { Phase } from '../../common/model/member/status.ts';
import type { Cluster } from '../cluster/cluster.ts';

interface MigrationTestDeps {
  phase(): Phase;
  readonly cluster: Pick<Cluster, 'session'>;
  readonly events: EventRing;
}

/** Returns a function to call whenever the phase may have changed. */
export function testMigrationOnJoin(migration: MigrationSupport, deps: MigrationTestDeps): () => void {
  migration.onChange((status) => {
    if (status.state === 'fails') deps.events.publish('migration.unavailable', `migration ${migrationText(status)}`);
    deps.cluster.session?.factsChanged();
  });
  const startIfJoined = () => {
    if (deps.phase() === 'joined') void migration.start();
  };
  startIfJoined();
  return startIfJoined;
}

// The dependencies of a member's job services.
import type { ListedMounts } from '../../jobs/home-services/listed-mounts.ts';
import type { StartBalanceDeps } from '../../policy/balance/start-balance.ts';
import type { Clock } from '../../common/base/clock.ts';
import type { Log } from '../../common/base/log.ts';
import type { MigrationSupport } from '../../system/criu/migration-support.ts';
import type { EventRing } from '../../common/events/events.ts';
import type { History } from '../../policy/history/history.ts';
import type { MfsDeps } from '../../jobs/mfs/start-mfs.ts';
import type { NodeView } from '../../common/model/member/member.ts';
import type { Overlay } from '../../network/overlay/overlay.ts';
import type { PoolDeps } from '../../policy/pools/pool.ts';
import type { SettingsFile } from '../../policy/settings/job-settings.ts';
import type { Confinements } from '../../jobs/home-services/confinements.ts';

/** What a member needs to be a home and a host. */
export interface JobsDeps extends Pick<MfsDeps, 'shares' | 'memberChanges'> {
  readonly listedMounts: Pick<ListedMounts, 'of'>;
  readonly installed: Pick<ListedMounts, 'of'>;
  /** Only a head has them. */
  readonly confinements?: Confinements | undefined;
  readonly overlay: Overlay;
  members(): readonly NodeView[];
  readonly settings: SettingsFile;
  /** The directory for persistent state. It is on a disk if the member has one. */
  readonly stateDirectory: string;
  /** Whether the member has the directory in which jobs find its sockets. Only a head has. */
  readonly hasSpool?: boolean;
  readonly speed: StartBalanceDeps['speed'];
  /** Returns the reason why this member cannot accept guests now, regardless of its settings, or undefined. */
  unfit(): string | undefined;
  readonly condition: NonNullable<PoolDeps['condition']>;
  readonly migration: Pick<MigrationSupport, 'status' | 'program'>;
  readonly clock: Clock;
  readonly log: Log;
  readonly events: EventRing;
  /** Only a head has one. */
  readonly history?: Pick<History, 'recordEnd'> | undefined;
}

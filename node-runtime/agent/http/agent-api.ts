// The interface between the agent's services and its local HTTP API (docs/reference/api.md).
import type { ControlRequest, ControlResult } from '../../common/model/member/member-control.ts';
import type { NodeView } from '../../common/model/member/member.ts';
import type { PowerApi } from '../../common/model/member/power.ts';
import type { Phase, Status } from '../../common/model/member/status.ts';
import type { EventRing } from '../../common/events/events.ts';
import type { History } from '../../policy/history/history.ts';
import type { ListedMounts } from '../../jobs/home-services/listed-mounts.ts';
import type { Shares } from '../../jobs/mfs/shares.ts';
import type { Submissions } from '../../policy/submissions/submissions.ts';
import type { JobsApi } from '../jobs/jobs-api.ts';
import type { Speed } from '../../policy/balance/speed.ts';
import type { HardwareResult } from '../../common/model/member/hardware.ts';

/** The state and operations that the agent offers to local clients. */
export interface AgentApi {
  phase(): Phase;
  status(): Status;
  /** Updates the checks that run only on demand, such as a head's firewall check. */
  refreshChecks(): Promise<void>;
  nodes(): readonly NodeView[];
  /** Asks one member (by overlay address) for its load, or all whose load is unknown. It waits at most one second. */
  askLoads(member?: string): Promise<void>;
  readonly events: EventRing;
  /** Leaves the cluster, and resolves when the other members have been told. */
  leave(): Promise<void>;
  /** Joins the cluster of a join code or, without one, rejoins the previous cluster. */
  join(code: string | undefined): Promise<void>;
  /** Sets member numbers and peers from the text of a map file. Undefined removes the map. */
  setMap(text: string | undefined): void;
  /** Sets the addresses at which members on other networks are sought. */
  setPeers(addresses: readonly string[]): void;
  setAddress(nic: string, cidr: string, gateway: string | undefined): Promise<void>;
  /** Reads or changes the settings of members, this one included. */
  control(request: ControlRequest): Promise<ControlResult[]>;
  /** Asks these nodes. */
  hardware(on: readonly string[] | 'all', withReport: boolean): Promise<HardwareResult[]>;
  readonly power: PowerApi;
  readonly jobs: JobsApi;
  readonly speed: Pick<Speed, 'view' | 'tune'>;
  /** The directories that this member shares through /mfs. */
  readonly shares: Pick<Shares, 'list' | 'change'>;
  readonly listedMounts: Pick<ListedMounts, 'list' | 'change'>;
  /** Each user's directories of installed software. */
  readonly installed: Pick<ListedMounts, 'list' | 'change'>;
  /** Returns the service counters by metric name, without the `plumpos_` prefix. */
  counters(): Readonly<Record<string, number>>;
  /** Returns the lines of the metrics on this home's jobs and migrations. */
  jobMetrics(): readonly string[];
  /** Only a head keeps detached work. */
  readonly submissions?: Pick<Submissions, 'takeNumbers' | 'start' | 'mountInJob'> | undefined;
  /** Only a head has a history. */
  readonly history: Pick<History, 'viewFor'> | undefined;
}

// The points at which a feature takes part in the start, the dump and the restore of a guest.
import type { ShimRecord } from '../../system/linux/process/shim.ts';
import type { DumpRecord, ImageTarget } from '../../common/model/job/guest.ts';
import type { TaskStatus } from '../../common/model/job/task.ts';
import type { Obstacle } from '../../common/model/obstacles/obstacle.ts';
import type { Guest } from './guest.ts';

/** Returns the record of a dump with the feature's part. It throws to refuse the dump. */
export type CompleteDump = (dump: DumpRecord) => DumpRecord | Promise<DumpRecord>;

/** A hook that throws fails its step. Each may be called again, because home repeats a step after an agent's restart. */
export interface GuestHook {
  /** The program is about to be launched. Returns further records for the shim. */
  beforeLaunch?(guest: Guest): Promise<readonly ShimRecord[]>;
  /** Returns the host PIDs of the stopped tasks that /proc does not show as such. */
  stoppedTasks?(guest: Guest): readonly number[];
  /** Lets go of the tasks before a dump or an abort. Returns true if that has stopped all of them. */
  releaseTasks?(guest: Guest): Promise<boolean>;
  /** CRIU is about to dump the guest. The result is called once the images are complete. */
  beforeDump?(guest: Guest, to: ImageTarget): CompleteDump | Promise<CompleteDump>;
  /** Returns why the guest cannot leave. It is called while the guest runs, and again after its dump. */
  obstacles?(guest: Guest): readonly Obstacle[];
  /** A migration is aborted, or a checkpoint is over. The tasks are thawed and have not run yet. */
  beforeResume?(guest: Guest): Promise<void>;
  /** CRIU is about to restore the guest. */
  beforeRestore?(guest: Guest, dump: DumpRecord): void;
  /** The restored tasks are stopped, and have passed the target's checks. */
  restored?(guest: Guest, dump: DumpRecord): Promise<void>;
  /** The migration is committed, and the restored tasks have not run yet. */
  beforeGo?(guest: Guest): Promise<void>;
  /** Continues these tasks and PID 1 in place of the host, or returns undefined to leave that to it. */
  continueTasks?(guest: Guest, programs: readonly TaskStatus[]): Promise<void> | undefined;
}

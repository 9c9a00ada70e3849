// The status of a task in a job.

/** The fields of /proc/PID/status that matter for a migration. */
export interface TaskStatus {
  /** The PID on the host. */
  readonly hostPid: number;
  /** The PID inside the job. */
  readonly pid: number;
  readonly name: string;
  /** The state letter, such as `T` (stopped) or `t` (traced). */
  readonly state: string;
  readonly tracer: number;
  readonly uids: readonly number[];
  readonly gids: readonly number[];
  readonly groups: readonly number[];
  readonly noNewPrivileges: boolean;
  /** The number of its seccomp filters. */
  readonly filters: number;
  /** Inheritable, permitted, effective, bounding, ambient, as the kernel writes them. */
  readonly capabilities: readonly string[];
}

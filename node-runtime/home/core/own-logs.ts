// Decides whether a job appends to its logs by itself, where its deputy has offered that (native/plumpos/own-logs.h).
import { touchedMounts } from '../../job/core/home-mounts.ts';
import type { UnfollowedMount } from '../../model/guest-ops.ts';
import type { Stdio } from '../../model/job-spec.ts';

const O_APPEND = 0o2000;

export interface LogContext {
  /** The mounts that other members do not get. A log on one of them would keep the job at home. */
  readonly unfollowed: readonly UnfollowedMount[];
  /** The job has checkpoints or retries. Only the deputy can leave out the output that it repeats. */
  readonly mayRepeat: boolean;
}

/** Replaces the logs that the deputy must write with pipes. */
export function withForwardedLogs(stdio: readonly Stdio[], { unfollowed, mayRepeat }: LogContext): Stdio[] {
  return stdio.map((kind, fd) => {
    if (fd === 0 || typeof kind !== 'object' || !('path' in kind)) return kind;
    const isLog = (kind.flags & O_APPEND) !== 0 && !kind.path.startsWith('/dev/');
    return isLog && (mayRepeat || touchedMounts(unfollowed, [kind.path]).length > 0) ? 'pipe' : kind;
  });
}

// Aborts a migration before its commit point. See "Abort" in docs/internals/migration.md.
import type { Job } from '../../../job/core/job.ts';
import { type ResumeDeps, resumeOnHost } from '../transfer/resume-on-host.ts';

/** Records the abort, discards the target's copy, revokes its access and resumes the source. */
export async function abortMove(home: ResumeDeps, job: Job): Promise<void> {
  await home.life.abortMove(job);
  await home.staleCopies.reap(job);
  await resumeOnHost(home, job);
}

// Builds the specification with which a member starts or restores a job.
import { mountsNow } from '../../../job/core/home-mounts.ts';
import type { Job } from '../../../job/core/job.ts';
import type { JobSpec } from '../../../../common/model/job/job-spec.ts';
import { withBaselineTunables } from '../start/cpu-baseline.ts';
import type { Uses } from '../home-parts.ts';
import { traitsOf } from '../job-traits.ts';
import { guardFor } from '../job-cpu.ts';

export type SpecDeps = Uses<'self' | 'clock' | 'access' | 'members'>;

/**
 * Also grants the member access to home's files, unless the job uses them directly.
 * @param seen the CPU features that the job may be using
 */
export async function specFor(home: SpecDeps, job: Job, member: string, seen = job.cpuFlags): Promise<JobSpec> {
  const { self, clock, access } = home;
  const guard = guardFor(job, member, seen, home.members());
  const env = job.options.cpuBaseline === true ? withBaselineTunables(job.spec.env, job.cpuFlags) : job.spec.env;
  const spec = { ...job.spec, env, traits: traitsOf(clock, job), ...(guard && { guard }) };
  if (member === self && job.local) return spec;
  const { fateOf, ...files } = await access.open(member, job.spec);
  return { ...spec, mounts: mountsNow(spec.mounts, fateOf), files, startedAt: Math.round(job.startedAt) };
}

// Decides which members can take a job, for the map's drag and for the job's menu.
import type { JobDetails, JobRow, MapMember } from '../../wire.ts';
import { withQuery } from '../api.ts';

export function detailsPath({ pid, id }: Pick<JobRow, 'pid' | 'id'>): string {
  return withQuery('jobs/details', { pid, id });
}

/** Returns why a member cannot take the job. Until the details have arrived, only the obvious reasons are known. */
export function refusalOf(member: MapMember, job: JobRow, details: JobDetails | undefined): string | undefined {
  if (member.state !== 'alive') return `${member.name} ${member.closed}`;
  if (member.name === job.host) return 'the job is here';
  if (details === undefined) return undefined;
  if (details.reasons.length > 0) return details.reasons.join('; ');
  const reason = details.targets.find(([name]) => name === member.name)?.[1];
  return reason === undefined ? `${member.name} does not answer` : reason || undefined;
}

// Applies the user's placement options (`--on`, `--only` and `--not`) to a job.
import type { HomeDeps } from './home-deps.ts';
import { maskAllows, maskText } from './job-mask.ts';
import type { Job } from '../../job/core/job.ts';

type Home = Pick<HomeDeps, 'members' | 'self'>;

/** Whether the user's options allow the job on this member. Home is treated like any other member. */
export function mayBeOn(home: Home, job: Pick<Job, 'options'>, overlay: string): boolean {
  const { where } = job.options;
  if (typeof where === 'object' && !where.includes(overlay)) return false;
  return maskBlocker(home, job, overlay) === undefined;
}

/** Whether the user named the hosts with `--on`, or excluded home with a mask. Such a job has no fallback to home. */
export function isSentAway(home: Home, job: Pick<Job, 'options'>): boolean {
  const { where } = job.options;
  return typeof where === 'object' || (where === 'best' && !mayBeOn(home, job, home.self));
}

/** The reason why the job's mask excludes this member, or undefined if it does not. */
export function maskBlocker({ members }: Home, { options: { mask } }: Pick<Job, 'options'>, overlay: string) {
  if (mask?.filter !== true) return undefined;
  const all = members();
  const member = all.find((candidate) => candidate.overlay === overlay);
  if (maskAllows(mask, member?.number)) return undefined;
  return `its mask (${maskText(mask, all)}) keeps it from ${member?.name ?? overlay}`;
}

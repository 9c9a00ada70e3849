// Decides whether a job may start jobs of its own, and what those inherit from it.
import type { Job, JobOptions } from '../../../job/core/job.ts';
import { isStarting } from '../../../job/core/job-state.ts';
import { type JobMask, NO_MASK } from '../../../../common/model/job/job-mask.ts';
import type { NodeView } from '../../../../common/model/member/member.ts';
import { maskAllows } from '../job-mask.ts';

/** Outer jobs only wait for their inner ones, so they must leave most of the `jobs` limit to those. */
const MAX_OUTER_SHARE = 1 / 3;

export function isOuter({ pinned }: Job): boolean {
  return pinned.some(({ kind }) => kind === 'outer-job');
}

/**
 * Returns why the job's programs must run inside it, as the rest of a sentence about the job. An inner job would
 * escape a limit, lack a private resource, or be started twice.
 * @param limit the value of `plumpos ctl set jobs`
 */
export function outerBlocker(job: Job, all: readonly Job[], limit: number): string | undefined {
  const { options, spec, pinned } = job;
  const given = Object.entries({
    '--home': options.where === 'home',
    '--nomig': options.nomig,
    '--mem': options.memoryBytes > 0,
    '--cpu': spec.limits.cpuPercent !== undefined,
    '--cores': options.cores !== undefined,
    '--scratch': spec.scratch === true,
    '--checkpoint': options.checkpointMs !== undefined || options.resumes !== undefined,
    '--retries': options.retries !== undefined,
    '--ssh-agent': spec.sshAgent === true,
    '--publish': options.publish.length > 0,
  }).find(([, isSet]) => isSet);
  if (given !== undefined) return `has ${given[0]}`;
  const pin = pinned.find(({ kind }) => !['outer-job', 'uses-store', 'submits-jobs'].includes(kind));
  if (pin !== undefined) return `cannot migrate: ${pin.text}`;
  if (job.moves > 0 || !(isStarting(job) || job.state.name === 'running')) return 'is migrating';
  const isTooMany = !isOuter(job) && all.filter(isOuter).length + 1 > MAX_OUTER_SHARE * limit;
  return isTooMany ? 'is one of too many jobs that start jobs' : undefined;
}

/** Restricts an inner job's mask to the members that the outer job's `--on`, `--only` and `--not` allow. */
export function inheritedMask(own: JobMask, outer: JobOptions, members: readonly NodeView[]): JobMask {
  const { where, mask = NO_MASK } = outer;
  const named = typeof where === 'object' ? members.filter(({ overlay }) => where.includes(overlay)) : undefined;
  const on = named ? { filter: true, allow: true, nodes: named.map(({ number }) => number) } : NO_MASK;
  const masks = [own, mask, on].filter(({ filter }) => filter);
  if (masks.length === 0) return NO_MASK;
  const allowed = masks.find(({ allow }) => allow)?.nodes.filter((node) => masks.every((m) => maskAllows(m, node)));
  const nodes = allowed ?? masks.flatMap((each) => each.nodes);
  return { filter: true, allow: allowed !== undefined, nodes: [...new Set(nodes)] };
}

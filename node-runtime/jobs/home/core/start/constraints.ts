// Applies the user's placement options (`--on`, `--only`, `--not` and `--same-cpu`) and the program's level to a job.
import { barOn } from '../batch/batch-bars.ts';
import type { HomeDeps } from '../home-deps.ts';
import { maskAllows, maskText } from '../job-mask.ts';
import type { Job } from '../../../job/core/job.ts';
import { isLiving } from '../../../../common/model/member/member.ts';
import { isaObstacle } from '../../../../common/model/cpu/isa-level.ts';
import { sameCpuObstacle } from '../../../../common/model/cpu/same-cpu.ts';
import { obstacle, type Obstacle } from '../../../../common/model/obstacles/obstacle.ts';

type Home = Pick<HomeDeps, 'members' | 'self'>;

/** Whether the user's options allow the job on this member. Home is treated like any other member. */
export function mayBeOn(home: Home, job: Pick<Job, 'options'>, overlay: string): boolean {
  return isRequested(home, job, overlay) && unlikeCpuObstacle(home, job, overlay) === undefined;
}

function isRequested(home: Home, job: Pick<Job, 'options'>, overlay: string): boolean {
  const { where } = job.options;
  if (typeof where === 'object' && !where.includes(overlay)) return false;
  return maskObstacle(home, job, overlay) === undefined;
}

/** Whether the user named the hosts with `--on`, or excluded home with a mask. Such a job has no fallback to home. */
export function isSentAway(home: Home, job: Pick<Job, 'options'>): boolean {
  const { where } = job.options;
  return typeof where === 'object' || (where === 'best' && !mayBeOn(home, job, home.self));
}

/** The reason why the job may not migrate to this member, whatever its load is, or undefined if it may. */
export function moveObstacle(home: Home, job: Job, overlay: string): Obstacle | undefined {
  return maskObstacle(home, job, overlay) ?? unlikeCpuObstacle(home, job, overlay) ?? batchObstacle(home, job, overlay);
}

function batchObstacle(home: Home, { batchBars }: Job, overlay: string): Obstacle | undefined {
  const member = batchBars && home.members().find((view) => view.overlay === overlay);
  const bar = member && barOn(member, batchBars);
  return member && bar && obstacle('cpu-failed-in-batch', { node: member.name, cause: bar.cause });
}

/** The reasons why `--same-cpu` or the program's level excludes living members that the other options allow. */
export function unlikeCpuObstacles(home: Home, job: Pick<Job, 'options'>): Obstacle[] {
  if (job.options.sameCpu !== true && job.options.isa === undefined) return [];
  const requested = home.members().filter((member) => isLiving(member) && isRequested(home, job, member.overlay));
  return requested.flatMap(({ overlay }) => unlikeCpuObstacle(home, job, overlay) ?? []);
}

function unlikeCpuObstacle(home: Home, job: Pick<Job, 'options'>, overlay: string): Obstacle | undefined {
  const { isa } = job.options;
  const member = isa && home.members().find((view) => view.overlay === overlay);
  return (member && isaObstacle(isa, member)) ?? otherCpuObstacle(home, job, overlay);
}

function otherCpuObstacle(home: Home, { options }: Pick<Job, 'options'>, overlay: string): Obstacle | undefined {
  if (options.sameCpu !== true || overlay === home.self) return undefined;
  const all = home.members();
  const [own, member] = [home.self, overlay].map((address) => all.find((view) => view.overlay === address));
  return member === undefined
    ? obstacle('same-cpu', { node: overlay, difference: 'is unknown' })
    : sameCpuObstacle(own, member);
}

/** The reason why the job's mask excludes this member, or undefined if it does not. */
export function maskObstacle({ members }: Home, { options: { mask } }: Pick<Job, 'options'>, overlay: string) {
  if (mask?.filter !== true) return undefined;
  const all = members();
  const member = all.find((candidate) => candidate.overlay === overlay);
  if (maskAllows(mask, member?.number)) return undefined;
  return obstacle('mask', { mask: maskText(mask, all), node: member?.name ?? overlay });
}

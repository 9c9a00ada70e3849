// Plans which members take part in `plumpos stress`, and how many jobs each one runs.
import { PlumpError } from '../../../common/base/errors.ts';
import { is32Bit } from '../../../common/model/cpu/architecture.ts';
import type { PlaceView } from '../../../common/model/job/job.ts';
import type { NodeView } from '../../../common/model/member/member.ts';
import { testMembers } from '../test-members.ts';

/** A member that takes part. */
export interface StressMember
  extends Pick<NodeView, 'name' | 'number' | 'overlay' | 'kind' | 'cpus' | 'memoryMB' | 'image' | 'kernel' | 'criu'> {
  readonly speed: number;
  /** One per CPU, unless that would exceed the job limit of home. */
  readonly jobs: number;
}

export interface StressPlan {
  /** Home, and then the others from the fastest to the slowest. */
  readonly members: readonly StressMember[];
  /** The numbers of members for which the speed-up is measured, starting with 1. */
  readonly sizes: readonly number[];
  /** The size to which a job of the memory workload grows. */
  readonly memoryMB: number;
  /** What the test leaves out, and why. */
  readonly notes: readonly string[];
}

const MAX_SIZES = 6;
/** One user may have seven eighths of home's jobs, and ended jobs count until their hosts have removed them. */
const SHARE_OF_JOB_LIMIT = 3 / 4;
/** Several jobs may migrate to one member, and each needs twice its size there during the restore. */
const SHARE_OF_FREE_MEMORY = 1 / 8;
const MEMORY_MB = { min: 4, max: 256 } as const;
/** The migration stage needs one job for each workload. */
const MIN_JOBS = 5;

/**
 * @param jobLimit home's `jobs` setting.
 * @throws PlumpError PLUMP_REFUSED if no job could migrate.
 */
export function planStress(nodes: readonly NodeView[], places: readonly PlaceView[], jobLimit: number): StressPlan {
  const { home, others } = testMembers(nodes, places);
  const maxJobs = Math.floor(jobLimit * SHARE_OF_JOB_LIMIT);
  if (maxJobs < MIN_JOBS)
    throw new PlumpError('PLUMP_REFUSED', `the limit of ${jobLimit} jobs per home is too low for the stress test`, {
      hint: `sudo plumpos ctl set jobs ${Math.ceil(MIN_JOBS / SHARE_OF_JOB_LIMIT)}`,
    });
  const chosen = [home, ...others].slice(0, maxJobs);
  const perMember = jobsPerMember(chosen, maxJobs);
  const members = chosen.map((node): StressMember => {
    const { name, number, overlay, kind, cpus, memoryMB, image, kernel, criu, speed } = node;
    const jobs = Math.min(cpus, perMember);
    return { name, number, overlay, kind, cpus, memoryMB, image, kernel, criu, speed, jobs };
  });
  const freeMB = Math.min(...chosen.map((node) => (node.freeMB ?? node.memoryMB / 2) / Math.min(node.cpus, perMember)));
  const memoryMB = Math.max(MEMORY_MB.min, Math.min(MEMORY_MB.max, Math.floor(freeMB * SHARE_OF_FREE_MEMORY)));
  const isLimited = chosen.length <= others.length || members.some(({ jobs, cpus }) => jobs < cpus);
  const notes = [
    ...nodes.filter((node) => !node.self && !others.some(({ overlay }) => overlay === node.overlay)).flatMap(absenceOf),
    ...(isLimited ? [`Some CPUs got no job, because this home is limited to ${jobLimit} jobs.`] : []),
  ];
  return { members, sizes: sizesUpTo(members.length), memoryMB, notes };
}

/** The highest number of jobs per member that keeps the total within the limit. */
function jobsPerMember(nodes: readonly NodeView[], maxJobs: number): number {
  let count = Math.max(...nodes.map(({ cpus }) => cpus));
  while (nodes.reduce((sum, { cpus }) => sum + Math.min(cpus, count), 0) > maxJobs) count--;
  return count;
}

function sizesUpTo(members: number): number[] {
  const length = Math.min(members, MAX_SIZES);
  return Array.from({ length }, (_, i) => 1 + Math.round((i * (members - 1)) / (length - 1)));
}

function absenceOf(node: NodeView): string[] {
  if (node.state === 'left') return [];
  const why =
    node.state !== 'alive' ? `it is ${node.state}` : is32Bit(node) ? 'it is a 32-bit PC' : 'it takes no guests';
  return [`${node.name} took no part, because ${why}.`];
}

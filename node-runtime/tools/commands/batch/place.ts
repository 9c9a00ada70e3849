// Where the jobs of a batch run: on the cluster, or as processes of the job that contains the batch.
import os from 'node:os';
import { PlumpError } from '../../../common/base/errors.ts';
import { agentClient, makeOuter } from '../../client/agent-client.ts';
import { isInsideJob } from '../../client/agent-restarts.ts';
import type { JobsClient } from '../../client/jobs-client.ts';
import { findNode } from '../../../common/model/member/find-node.ts';
import type { JobView } from '../../../common/model/job/job.ts';
import type { Cores } from '../../../common/model/job/job-spec.ts';
import { isLiving, type NodeView } from '../../../common/model/member/member.ts';

export interface Place {
  /** Undefined for processes of the job that contains the batch. */
  readonly jobs: Pick<JobsClient, 'wait' | 'signal'> | undefined;
  /** Returns the current number of CPUs of each machine. */
  cpus(): readonly number[];
  /** Returns the caller's jobs, or none if the agent does not answer. */
  listJobs(): Promise<readonly JobView[]>;
}

const RECOUNT_MS = 10_000;
/** All jobs that wait for their start share one answer for this long. */
const LIST_MS = 100;

/** The place inside a job that cannot start inner jobs. */
export const LOCAL_PROCESSES: Place = {
  jobs: undefined,
  cpus: () => [os.availableParallelism()],
  listJobs: () => Promise.resolve([]),
};

/** The options that restrict the members. */
interface Needs {
  readonly only?: string | undefined;
  readonly not?: string | undefined;
  readonly cores?: Cores | undefined;
}

/**
 * Like {@link clusterPlace}, but inside a job that cannot start inner jobs it returns {@link LOCAL_PROCESSES}.
 * @param onLocal gets the reason for that
 */
export async function findPlace(needs: Needs, onLocal?: (reason: string) => void): Promise<Place> {
  const blocker = isInsideJob() ? await makeOuter().then(() => undefined, reasonOf) : undefined;
  if (blocker === undefined) return await clusterPlace(needs);
  onLocal?.(blocker);
  return LOCAL_PROCESSES;
}

/** @throws PlumpError if no agent runs, a member is unknown, or none has the CPUs that `cores` reserves */
export async function clusterPlace({ only, not, cores }: Needs): Promise<Place> {
  const agent = agentClient();
  const nodes = await agent.nodes();
  for (const name of [only, not].flatMap((names) => names?.split(',') ?? [])) findNode(nodes, name);
  let [cpus, countedAt] = [cpusOf(nodes), performance.now()];
  const largest = Math.max(...cpus);
  if (typeof cores === 'number' && cores > largest)
    throw new PlumpError(
      'PLUMP_REFUSED',
      `not enough CPUs: --cores reserves ${cores}, no member has more than ${largest}`,
    );
  let listed: Promise<readonly JobView[]> | undefined;
  return {
    jobs: agent.jobs,
    cpus() {
      if (performance.now() - countedAt < RECOUNT_MS) return cpus;
      countedAt = performance.now();
      agent.nodes().then(
        (now) => (cpus = cpusOf(now)),
        () => {},
      );
      return cpus;
    },
    listJobs() {
      const expire = () => void setTimeout(() => (listed = undefined), LIST_MS).unref();
      return (listed ??= agent.jobs
        .list()
        .catch(() => [])
        .finally(expire));
    },
  };
}

function reasonOf(error: unknown): string {
  if (error instanceof PlumpError && error.code !== 'PLUMP_NO_AGENT') return error.message;
  return 'the job around it has left its home, or that home is not a head';
}

function cpusOf(nodes: readonly NodeView[]): readonly number[] {
  return nodes.filter(isLiving).map(({ cpus }) => cpus);
}

/** Returns how many jobs with this value of `--cores` can run at the same time. It is at least 1. */
export function fittingJobs(place: Place, cores: Cores = 1): number {
  const count = place.cpus().reduce((sum, cpus) => sum + (cores === 'all' ? 1 : Math.floor(cpus / cores)), 0);
  return Math.max(1, count);
}

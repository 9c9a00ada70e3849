// The first stage of `plumpos stress`: the rate of each workload on more and more members.
import { setTimeout as wait } from 'node:timers/promises';
import type { StressMember } from './plan.ts';
import type { SpeedupPoint } from './result.ts';
import type { StressJob } from './stress-job.ts';
import type { StressRun } from './stress-run.ts';
import type { Workload } from './workloads.ts';

/**
 * Starts the workload on home, and adds members. The jobs are locked, so that each CPU runs exactly one. A failure ends
 * the series, because the later rates would be wrong.
 * @param seconds for the whole series. The time for starting the jobs counts, but takes at most half of it.
 */
export async function measureSpeedup(run: StressRun, workload: Workload, seconds: number): Promise<SpeedupPoint[]> {
  const { members, sizes } = run.plan;
  const deadline = run.now + seconds;
  const jobs: StressJob[] = [];
  const points: SpeedupPoint[] = [];
  for (const [i, size] of sizes.entries()) {
    if (run.isInterrupted) break;
    for (const member of members.slice(sizes[i - 1] ?? 0, size))
      jobs.push(...Array.from({ length: member.jobs }, () => run.start(workload, member, ['--nomig'])));
    await Promise.all(jobs.map((job) => job.passed(0)));
    const window = Math.max(seconds / 2 / sizes.length, (deadline - run.now) / (sizes.length - i));
    const rate = await measureRate(run, jobs, window);
    if (rate === undefined) break;
    const ideal = powerOf(members.slice(0, size)) / powerOf(members.slice(0, 1));
    points.push({ members: size, rate, speedup: rate / (points[0]?.rate ?? rate), ideal });
  }
  await Promise.all(jobs.map((job) => job.stop()));
  return points;
}

/** Returns the units per second of all jobs together, over whole rounds. It is undefined if a job has ended. */
async function measureRate(run: StressRun, jobs: readonly StressJob[], seconds: number): Promise<number | undefined> {
  const isBroken = () => run.isInterrupted || jobs.some(({ hasFailed }) => hasFailed);
  if (isBroken()) return undefined;
  const first = jobs.map((job) => ({ job, ...job.progress }));
  await wait(seconds * 1000, undefined, { signal: run.deps.io.signal }).catch(() => {});
  await Promise.all(first.map(({ job, rounds }) => job.passed(rounds)));
  if (isBroken()) return undefined;
  const rates = first.map(
    ({ job: { progress }, units, ms }) => (progress.units - units) / Math.max(1, progress.ms - ms),
  );
  return 1000 * rates.reduce((sum, rate) => sum + rate, 0);
}

function powerOf(members: readonly StressMember[]): number {
  return members.reduce((sum, { jobs, speed }) => sum + jobs * speed, 0);
}

// The second stage of `plumpos stress`: jobs of all workloads run together and are migrated without pause.
import { messageOf } from '../../../common/base/errors.ts';
import type { StressMember } from './plan.ts';
import type { StressJob } from './stress-job.ts';
import type { StressRun } from './stress-run.ts';
import type { Workload } from './workloads.ts';

const MAX_CONCURRENT_MIGRATIONS = 8;
/** A job is no longer migrated after this many failures, which would only repeat one another. */
const MAX_FAILED_MIGRATIONS = 3;

/** A job and the attempts to migrate it. */
interface Turn {
  readonly job: StressJob;
  attempts: number;
  failures: number;
  /** The members that have refused it since its last migration. */
  readonly unfit: Set<StressMember>;
}

/**
 * Runs one job per CPU, and at least one per workload. Every job gets at least one attempt, even after the deadline.
 * @param deadline in seconds since the start of the run.
 */
export async function migrateJobs(run: StressRun, workloads: readonly Workload[], deadline: number): Promise<void> {
  const { members } = run.plan;
  const cpus = members.flatMap((member) => Array.from({ length: member.jobs }, () => member));
  const jobs = Array.from({ length: Math.max(workloads.length, cpus.length) }, (_, i) => {
    // The workloads choose no instructions at run time, so half of the jobs also test migration between unlike CPUs.
    const options = i % 2 === 1 ? ['--cpu-baseline'] : [];
    return run.start(workloads[i % workloads.length] as Workload, cpus[i % cpus.length] as StressMember, options);
  });
  const queue = jobs.map((job): Turn => ({ job, attempts: 0, failures: 0, unfit: new Set() }));
  const takeTurns = async () => {
    for (let turn = queue.shift(); turn !== undefined && !run.isInterrupted; turn = queue.shift())
      if ((turn.attempts === 0 || run.now < deadline) && (await migrateOnce(run, turn))) queue.push(turn);
  };
  const concurrency = Math.min(MAX_CONCURRENT_MIGRATIONS, Math.ceil(members.length / 2));
  await Promise.all(Array.from({ length: concurrency }, takeTurns));
  // Jobs that cannot migrate any further still load the cluster until the deadline.
  await Promise.all(jobs.map((job) => runUntil(run, job, deadline)));
}

async function runUntil(run: StressRun, job: StressJob, deadline: number): Promise<void> {
  while (!job.hasEnded && run.now < deadline) await job.passed(job.progress.rounds);
  await job.stop();
}

/** Returns whether the job should get another turn. */
async function migrateOnce(run: StressRun, turn: Turn): Promise<boolean> {
  const { job, unfit } = turn;
  await job.passed(0);
  const targets = run.plan.members.filter((member) => member !== job.member && !unfit.has(member));
  const target = targets[Math.floor(Math.random() * targets.length)];
  if (target === undefined || job.pid === undefined || job.hasFailed || run.isInterrupted) return false;
  turn.attempts++;
  const route = `${job.member.name} → ${target.name}`;
  try {
    const move = await Promise.race([run.deps.agent.jobs.migrate(job.pid, target.overlay), job.ended]);
    if (move === undefined) return false;
    const { from, to, bytes, stillMs } = move;
    run.migrations.push({ at: run.now, workload: job.workload.name, from, to, bytes, pause: stillMs / 1000 });
    job.movedTo(target);
    unfit.clear();
    // One round may have been on its way from the source. The second one shows that the job works on the target.
    await job.passed(job.progress.rounds + 1);
  } catch (error) {
    if (run.isInterrupted) return false;
    // The balancer can take a job back to its first member.
    if (await isOn(run, job.pid, target)) job.movedTo(target);
    else if (await isUnfit(run, job.pid, target)) {
      unfit.add(target);
      run.refusals.push(run.finding(route, messageOf(error), job.workload));
    } else {
      turn.failures++;
      run.fail(route, `the migration failed: ${messageOf(error)}`, job.workload);
    }
  }
  return turn.failures < MAX_FAILED_MIGRATIONS;
}

async function isOn(run: StressRun, pid: number, member: StressMember): Promise<boolean> {
  const jobs = await run.deps.agent.jobs.list().catch(() => []);
  return jobs.some((job) => job.pid === pid && job.state === 'running' && job.host === member.name);
}

/** Whether the job can migrate but not to this member, for example because of its CPU or its free memory. */
async function isUnfit(run: StressRun, pid: number, target: StressMember): Promise<boolean> {
  const why = await run.deps.agent.jobs.why(pid).catch(() => undefined);
  return (
    why?.reasons.length === 0 && why.members.some(({ name, reasons }) => name === target.name && reasons.length > 0)
  );
}

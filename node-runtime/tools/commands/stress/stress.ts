// Runs both stages of `plumpos stress` and collects their result.
import { VERSION } from '../../../common/base/version.ts';
import { migrateJobs } from './migration-stage.ts';
import type { StressPlan } from './plan.ts';
import { redact } from './redact.ts';
import { clockText } from './report.ts';
import type { SpeedupPoint, StressResult, WorkloadResult } from './result.ts';
import { checkUser } from '../spawn-as.ts';
import { measureSpeedup } from './speedup-stage.ts';
import { type StressDeps, StressRun } from './stress-run.ts';
import { type Workload, workloadsFor } from './workloads.ts';

/** The share of the time for the first stage. */
const SPEEDUP_SHARE = 0.4;
/** The events that help to explain a failure. */
const NOTED_EVENTS = /^(member\.(suspect|dead|left|replaced|refuted)|migration\.unavailable|job\.left-over)$/;
const MAX_NOTED_EVENTS = 50;

/** Returns after every job has ended, also if the signal aborts. */
export async function stress(deps: StressDeps, plan: StressPlan, seconds: number): Promise<StressResult> {
  await checkUser(deps.as);
  const { workloads, notes } = workloadsFor(plan);
  const started = new Date().toISOString();
  const lastEvent = (await deps.agent.events()).at(-1)?.seq ?? 0;
  const run = new StressRun(deps, plan);
  const speedups = await runStages(run, workloads, seconds);
  const unmoved = workloads.filter(({ name }) => !run.migrations.some(({ workload }) => workload === name));
  if (!run.isInterrupted && run.failures.length === 0 && run.migrations.length === 0)
    run.fail('the cluster', 'no job could migrate, because every target was refused');
  const events = (await deps.agent.events(lastEvent).catch(() => [])).filter(({ type }) => NOTED_EVENTS.test(type));
  const sinceStart = (time: string) => clockText(Math.max(0, Date.parse(time) - Date.parse(started)) / 1000);
  return {
    passed: run.failures.length === 0 && !run.isInterrupted,
    interrupted: run.isInterrupted,
    version: VERSION,
    started,
    seconds: run.now,
    members: plan.members.map(({ overlay: _overlay, ...member }) => member),
    workloads: workloads.map((workload, i) => resultOf(run, workload, speedups[i] ?? [])),
    migrations: run.migrations,
    failures: run.failures,
    refusals: run.refusals,
    notes: [
      ...plan.notes,
      ...notes,
      ...unmoved.map(({ title }) => `${title}: no job of this workload migrated.`),
      ...events
        .slice(0, MAX_NOTED_EVENTS)
        .map(({ time, text }) => `At ${sinceStart(time)}, home recorded: ${redact(text, plan.members, deps.as)}.`),
    ],
  };
}

async function runStages(run: StressRun, workloads: readonly Workload[], seconds: number): Promise<SpeedupPoint[][]> {
  await using _jobs = run;
  const { io } = run.deps;
  const speedups: SpeedupPoint[][] = [];
  for (const workload of workloads) {
    if (run.isInterrupted) return speedups;
    io.err(`measuring the speed-up on up to ${run.plan.members.length} members: ${workload.title.toLowerCase()}`);
    speedups.push(await measureSpeedup(run, workload, (seconds * SPEEDUP_SHARE) / workloads.length));
  }
  if (run.isInterrupted) return speedups;
  // Slow members can overrun the first stage, which must not take its time from the migrations.
  const deadline = Math.max(seconds, run.now + seconds / 2);
  io.err(`migrating jobs of all workloads for ${Math.round(deadline - run.now)} s`);
  await migrateJobs(run, workloads, deadline);
  return speedups;
}

function resultOf(run: StressRun, workload: Workload, speedup: readonly SpeedupPoint[]): WorkloadResult {
  const { name, title, description, unit } = workload;
  const done = run.jobs.filter((job) => job.workload === workload).map(({ progress }) => progress);
  const total = (key: 'rounds' | 'units') => done.reduce((sum, progress) => sum + progress[key], 0);
  return { name, title, description, unit, jobs: done.length, rounds: total('rounds'), units: total('units'), speedup };
}

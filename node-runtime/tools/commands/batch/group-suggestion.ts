// Tells a batch of short jobs that home's agent could not start them fast enough, and how to group them.
export interface StartFacts {
  readonly jobs: number;
  /** The number of jobs that could have run at once. */
  readonly slots: number;
  /** The present value of -n. */
  readonly groupSize: number;
}

const MIN_BUSY_SHARE = 1 / 3;
/** Below this rate, other work has kept the agent busy. */
const MIN_JOBS_PER_SECOND = 20;
/** A group lasts this many times as long as home needs to fill all slots. */
const FILL_TIMES = 8;

export function groupLines(
  { jobs, slots, groupSize }: StartFacts,
  { elapsedMs, jobsMs, agentBusyMs }: Readonly<Record<'elapsedMs' | 'jobsMs' | 'agentBusyMs', number>>,
): string[] {
  const slotUse = jobsMs / slots / elapsedMs;
  const rate = Math.round((1000 * jobs) / elapsedMs);
  if (agentBusyMs < MIN_BUSY_SHARE * elapsedMs || rate < MIN_JOBS_PER_SECOND || jobs < 2 * slots) return [];
  // Whole rounds of equal groups leave no slot idle at the end.
  const rounds = Math.max(1, Math.round((jobs / slots) * (slotUse / FILL_TIMES)));
  const size = groupSize * Math.ceil(jobs / slots / rounds);
  return [
    `this PC was the limit: it started ${rate} jobs a second, which took ${Math.round((100 * agentBusyMs) / elapsedMs)} % of its agent's time`,
    `add -n ${size} if your command handles several inputs; otherwise it also needs the loop of "Group short jobs" in docs/guide/sweeps.md`,
  ];
}

// The variables of a Slurm job that only its host can set, because the job gets its environment before it is queued.

/** This variable marks a Slurm job for its host, and holds the time limit in seconds. */
const VARIABLE = 'PLUMPOS_SLURM_LAUNCH';
/** Slurm gives a job without a limit an end in one year. */
const UNLIMITED_MINUTES = 365 * 24 * 60;

export function launchVariable(minutes = UNLIMITED_MINUTES): Record<string, string> {
  return { [VARIABLE]: `${60 * minutes}` };
}

/**
 * Returns the changes to a job's environment, in which undefined removes a variable. Other jobs have none.
 * @param cpus the number that the job has got, which `--exclusive` leaves open until now
 */
export function variablesAtLaunch(
  valueOf: (name: string) => string | undefined,
  cpus: number,
  nowMs: number,
): Record<string, string | undefined> {
  const seconds = Number(valueOf(VARIABLE));
  if (Number.isNaN(seconds)) return {};
  const start = Math.floor(nowMs / 1000);
  const fittingTasks = Math.max(1, Math.floor(cpus / (Number(valueOf('SLURM_CPUS_PER_TASK')) || 1)));
  return {
    [VARIABLE]: undefined,
    SLURM_JOB_START_TIME: `${start}`,
    SLURM_JOB_END_TIME: `${start + seconds}`,
    SLURM_CPUS_ON_NODE: `${cpus}`,
    SLURM_JOB_CPUS_PER_NODE: `${cpus}`,
    SLURM_TASKS_PER_NODE: valueOf('SLURM_NTASKS') ?? `${fittingTasks}`,
  };
}

// What a home needs from the machine to capture a process. node-runtime/policy/capture implements it.
import type { Job } from '../../job/core/job.ts';

/** What the job's record takes over from the captured process. */
export interface CapturedProgram {
  readonly argv: readonly string[];
  readonly cwd: string;
  readonly ageMs: number;
}

/** The steps that act on the process, which is the job's `deputy`. */
export interface CaptureOps {
  /** Freezes the process, and turns the job's placeholder into a frozen copy of it. */
  copy(job: Job): Promise<CapturedProgram>;
  /**
   * Turns the process into the deputy and lets the copy run. If the agent dies, this happens without it provided that
   * the journal has the commit, and the next agent's call only waits for the result.
   * @throws PlumpError if the process is still the original. The copy has then never run.
   */
  handOver(job: Job): Promise<void>;
  /** Kills the copy and resumes the process, unless it has been handed over. */
  release(job: Job): Promise<void>;
  /** Sends a signal to the process. */
  signal(job: Job, signal: number): Promise<void>;
}

// The states of a job at its home. ARCHITECTURE.md has the diagram, and jobs/home/core/job-life.ts the transitions.

/** What a starting job is made from: its command, a running process, its checkpoint, or its command after a loss. */
export type Origin = 'new' | 'capture' | 'checkpoint' | 'retry';

/** The copy that a migration creates on its target. */
export interface Move {
  readonly to: string;
  readonly generation: number;
  readonly token: string;
}

export interface JobEnd {
  /** The exit status as a shell reports it. Undefined until the deputy has reported it. */
  readonly status: number | undefined;
  /** Why PlumpOS ended the job. Empty if the program exited by itself. */
  readonly text: string;
}

/**
 * `isCleared` is false until the member has removed the user's stale copies. The job gets no file access there before
 * that, because the access would let those copies write again.
 */
export type JobState =
  /** The job has no host. */
  | { readonly name: 'unplaced'; readonly origin: Origin }
  /** A host is chosen but does not own the job yet, so its failure does not lose the job. */
  | { readonly name: 'reserving'; readonly origin: Origin; readonly isCleared: boolean }
  /** The host owns the job, and may have started it. */
  | { readonly name: 'starting'; readonly origin: Origin }
  /** A capture is committed, and the original process is about to become the deputy. */
  | { readonly name: 'handingOver' }
  | { readonly name: 'running' }
  /** A migration before its commit point. The source still owns the job. */
  | { readonly name: 'migrating'; readonly move: Move; readonly isCleared: boolean }
  /** A migration after its commit point. The new host has yet to let the job run. */
  | { readonly name: 'arriving' }
  /** The host has yet to resume the job after the aborted migration, or the checkpoint, with this generation. */
  | { readonly name: 'aborting' | 'saving'; readonly generation: number }
  /** `capture` is set if the job ended during its capture. An `open` one leaves an ordinary process behind. */
  | { readonly name: 'ended'; readonly end: JobEnd; readonly capture?: 'open' | 'decided' };

interface Stateful {
  readonly state: JobState;
}

export function hasEnded({ state }: Stateful): boolean {
  return state.name === 'ended';
}

export function endOf({ state }: Stateful): JobEnd | undefined {
  return state.name === 'ended' ? state.end : undefined;
}

/** Returns undefined once the job has run or ended. */
export function originOf({ state }: Stateful): Origin | undefined {
  if (state.name === 'handingOver') return 'capture';
  return 'origin' in state ? state.origin : undefined;
}

export function isStarting(job: Stateful): boolean {
  return originOf(job) !== undefined;
}

/** Whether the job is lost if its host fails. */
export function isOwnedByHost({ state }: Stateful): boolean {
  return state.name !== 'unplaced' && state.name !== 'reserving' && state.name !== 'ended';
}

/** Whether the job has started and has not ended. It may be migrating. */
export function isUnderWay(job: Stateful): boolean {
  return !isStarting(job) && !hasEnded(job);
}

/** Whether the job is running on its host, with no migration or checkpoint in progress. */
export function isSettled({ state }: Stateful): boolean {
  return state.name === 'running';
}

/** Whether a migration or a checkpoint is in progress, so that the job may be stopped. */
export function isInTransit(job: Stateful): boolean {
  return isUnderWay(job) && !isSettled(job);
}

/** How far the job's capture has come, if it is being captured or has ended in the middle of that. */
export function captureOf(job: Stateful): 'open' | 'decided' | undefined {
  if (job.state.name === 'ended') return job.state.capture;
  if (job.state.name === 'handingOver') return 'decided';
  return originOf(job) === 'capture' ? 'open' : undefined;
}

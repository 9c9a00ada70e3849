// The state of a job in a simulation.
import type { JobFacts } from '../core/offload/job-choice.ts';
import type { Handle } from '../../../common/model/member/load-message.ts';

/** A job without hints or a terminal. Only the demo of `plumpos web` pins a job or gives it a mask. */
export class SimJob implements JobFacts {
  readonly id: number;
  readonly home: Handle;
  readonly weight: number;
  readonly memoryMB: number;
  readonly needMB: number;
  readonly hints = [];
  pinned = false;
  readonly resting = false;
  readonly ttyMs = Number.NEGATIVE_INFINITY;
  mayBeOn: JobFacts['mayBeOn'] = undefined;
  /** When the user asked for the job, and when it began to run. */
  submittedMs = 0;
  startedMs = 0;
  movedMs = Number.NEGATIVE_INFINITY;
  movedBeforeMs = Number.NEGATIVE_INFINITY;
  moves = 0;
  /** The index in its host's job list, or -1 while it is migrating or has no host. */
  place = -1;
  host: Handle;
  /** The remaining run time on an idle reference CPU, or Infinity if it never ends. */
  leftS: number;
  /** The total run time on an idle reference CPU. */
  readonly wholeS: number;

  constructor(
    id: number,
    home: Handle,
    { weight, memoryMB, wholeS }: { weight: number; memoryMB: number; wholeS: number },
  ) {
    this.id = id;
    this.home = home;
    this.host = home;
    this.weight = weight;
    this.memoryMB = memoryMB;
    this.needMB = memoryMB;
    this.leftS = wholeS;
    this.wholeS = wholeS;
  }

  /** Records a completed migration to `host`. */
  moved(host: Handle, now: number): void {
    this.host = host;
    this.movedBeforeMs = this.movedMs;
    this.movedMs = now;
    this.moves++;
  }
}

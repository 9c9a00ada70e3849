// Verifies the output of one job of `plumpos stress`, whose format tools/commands/stress/native/stress-load/main.c describes.
import type { Workload } from './workloads.ts';

/** The work that a job has done, and the time for it on the job's own clock. */
export interface Progress {
  readonly rounds: number;
  readonly units: number;
  readonly ms: number;
}

const MAX_QUOTED = 60;

export class JobOutput {
  readonly #workload: Workload;
  readonly #seed: number;
  pid: number | undefined;
  progress: Progress = { rounds: 0, units: 0, ms: 0 };
  isComplete = false;

  constructor(workload: Workload, seed: number) {
    this.#workload = workload;
    this.#seed = seed;
  }

  /** Takes the next line, and returns what is wrong with it. A line that is lost or repeated shows in the numbers. */
  read(line: string): string | undefined {
    const unexpected = (expected: string) => `printed '${line.slice(0, MAX_QUOTED)}' instead of ${expected}`;
    const before = this.progress;
    if (this.isComplete) return unexpected('nothing after its last line');
    if (this.pid === undefined) {
      if (!/^start \d+$/.test(line)) return unexpected('its PID');
      this.pid = Number(line.slice('start '.length));
      return undefined;
    }
    this.isComplete = line === `end ${before.rounds}`;
    if (this.isComplete) return undefined;
    const words = line.split(' ');
    const [rounds = 0, units = 0, ms = 0] = words.slice(0, 3).map(Number);
    if (!/^\d+ \d+ \d+( |$)/.test(line) || rounds !== before.rounds + 1)
      return unexpected(`round ${before.rounds + 1}`);
    if (units <= before.units || ms < before.ms)
      return unexpected(`more than ${before.units} units and ${before.ms} ms`);
    if (this.#workload.isProven?.(words.slice(3), this.#seed, rounds) === false)
      return `the result of round ${rounds} is wrong`;
    this.progress = { rounds, units, ms };
    return undefined;
  }
}

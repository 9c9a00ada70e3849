// In-memory deputies and relay table for a MoveRoom.
import type { RelayTable } from '#runtime/jobs/home/core/home-deps.ts';
import type { Job } from '#runtime/jobs/job/core/job.ts';

/** The status with which a deputy exits, and the message that it prints. */
interface Told {
  readonly status: number;
  readonly text: string;
}

export interface MemoryDeputy {
  readonly pid: number;
  alive: boolean;
  told: Told | undefined;
  /** The member to which its byte stream goes, or 'wait' during a migration. */
  stream: string;
}

/** They survive an agent restart, but not a reboot. */
export class Deputies {
  readonly all = new Map<string, MemoryDeputy>();
  /** The end that was reported to each deputy, kept after it has exited. */
  readonly told = new Map<string, Told>();
  readonly warnings: string[] = [];
  onExpect: (() => Promise<void>) | undefined;

  /** Kills the job's deputy. The agent notices at its next poll. */
  kill(job: Job): void {
    this.#of(job).alive = false;
  }

  relay(): RelayTable {
    return {
      wait: async (job) => void (this.#of(job).stream = 'wait'),
      expect: async () => await this.onExpect?.(),
      connect: async (job) => void (this.#of(job).stream = job.host),
      over: async (job, status, text) => this.#tell(job, { status, text }),
      warn: async (_job, text) => void this.warnings.push(text),
      remove: async (job) => void this.all.delete(job.id),
    };
  }

  /** Delivers the exit status as the shim would. */
  hear(id: string, status: number): void {
    const deputy = this.all.get(id);
    if (deputy?.alive !== true) return;
    const told = { status, text: '' };
    Object.assign(deputy, { told, alive: false });
    this.told.set(id, told);
  }

  /** Nothing is recorded for a deputy that has already exited. */
  #tell(job: Job, told: Told): void {
    const deputy = this.#of(job);
    if (deputy.alive) this.told.set(job.id, told);
    Object.assign(deputy, { told, alive: false });
  }

  #of(job: Job): MemoryDeputy {
    let found = this.all.get(job.id);
    if (found === undefined) {
      found = { pid: job.deputy.pid, alive: true, told: undefined, stream: '' };
      this.all.set(job.id, found);
    }
    return found;
  }
}

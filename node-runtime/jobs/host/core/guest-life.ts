// Every transition between the states of a guest, with its saved record. ARCHITECTURE.md has the diagram.
import type { DumpRecord, GuestRef, Reservation, Started } from '../../../common/model/job/guest.ts';
import type { JobSpec } from '../../../common/model/job/job-spec.ts';
import type { GuestRecord } from './guest-record.ts';

/** The states in which the guest has not run on this host yet. */
export const ARRIVING_STATES: readonly string[] = ['reserved', 'receiving', 'starting', 'restoring', 'prepared'];

/** The first record of a guest. */
export function reservedRecord(ref: GuestRef, want: Reservation): GuestRecord {
  return { ref, token: want.token, want, images: false, unlocked: false, stopped: [], state: 'reserved' };
}

/**
 * The record of a guest whose lane waits for it. It has the specification of the previous job without its program.
 * It is first saved when the job starts.
 */
export function waitingRecord(ref: GuestRef, { spec, want, laneId, ref: previous }: GuestRecord): GuestRecord {
  const template = spec && { spec: { ...spec, argv: [], env: [] } };
  return { ...reservedRecord(ref, want), ...template, laneId: laneId ?? previous.id };
}

/**
 * Home repeats a step whose answer it has missed, so each step decides for itself in which states it may begin. A
 * transition takes effect even if the record cannot be saved. It then throws PLUMP_DISK or PLUMP_SYSTEM.
 */
export class GuestLife {
  readonly #change: (change: Partial<GuestRecord>) => void;

  constructor(change: (change: Partial<GuestRecord>) => void) {
    this.#change = change;
  }

  /** reserved → starting */
  beginStart(spec: JobSpec): void {
    this.#change({ spec, state: 'starting' });
  }

  /** starting → running. @param pid the host PID of the job's PID 1, unless that has exited already */
  started(pid: number | undefined): void {
    this.#change({ started: {}, ...(pid !== undefined && { pid }), state: 'running' });
  }

  /** starting → over. The record keeps the reason for a repeated request. */
  failExec(started: Started): void {
    this.#change({ started, state: 'over' });
  }

  /** reserved → receiving */
  beginReceiving(): void {
    this.#change({ state: 'receiving' });
  }

  /** receiving → restoring */
  beginRestore(spec: JobSpec, dump: DumpRecord): void {
    this.#change({ spec, dump, state: 'restoring' });
  }

  /** restoring → prepared */
  restored(): void {
    this.#change({ state: 'prepared' });
  }

  /** prepared → running */
  go(): void {
    this.#change({ state: 'running' });
  }

  /** running → quiet. @param stopped the host PIDs of the tasks that must stay stopped afterwards */
  quiesce(stopped: readonly number[]): void {
    this.#change({ state: 'quiet', stopped });
  }

  /** quiet → dumping */
  beginDump(): void {
    this.#change({ state: 'dumping', images: false });
  }

  /** dumping → dumped. @param target undefined for a checkpoint */
  dumped(dump: DumpRecord, target: string | undefined): void {
    this.#change({ state: 'dumped', images: true, dump, ...(target !== undefined && { target }) });
  }

  /** quiet, dumping, dumped → running */
  resume(): void {
    this.#change({ state: 'running', images: false });
  }

  /** any state → over. Its tasks have exited, or were killed and have yet to exit. */
  end(): void {
    this.#change({ state: 'over' });
  }
}

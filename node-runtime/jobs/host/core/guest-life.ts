// A guest's state, the steps that each state admits, and every transition. ARCHITECTURE.md has the diagram.
import { PlumpError } from '../../../common/base/errors.ts';
import type { DumpRecord, GuestRef, Reservation, Started } from '../../../common/model/job/guest.ts';
import type { JobSpec } from '../../../common/model/job/job-spec.ts';
import type { GuestRecord } from './guest-record.ts';

export type GuestState = GuestRecord['state'];

/** A step is refused in every state that its rule does not list. */
interface StepRule {
  /** The states in which the step begins, or begins again after a failure or a restart of the agent. */
  readonly begins: readonly GuestState[];
  /** The states in which nothing is left to do, as when home repeats a step whose answer it has missed. */
  readonly done?: readonly GuestState[];
}

const STEPS = {
  start: { begins: ['reserved', 'starting'], done: ['running', 'quiet', 'dumping', 'dumped', 'over'] },

  // The steps of a source.
  link: { begins: ['running'] },
  precopy: { begins: ['running'] },
  quiet: { begins: ['running'], done: ['quiet', 'dumping', 'dumped', 'over'] },
  dump: { begins: ['quiet', 'dumping'], done: ['dumped'] },
  send: { begins: ['dumped'] },
  // Home gives a job up if this is refused. A guest that runs is still `starting` or `prepared` if the previous agent
  // could not save its last record.
  resume: { begins: ['quiet', 'dumping', 'dumped', 'starting', 'prepared'], done: ['running', 'over'] },

  // The steps of a target.
  prepare: { begins: ['reserved'], done: ['receiving'] },
  receive: { begins: ['receiving'] },
  restore: { begins: ['receiving', 'restoring'], done: ['prepared'] },
  go: { begins: ['prepared'], done: ['running'] },
} as const satisfies Record<string, StepRule>;

export type GuestStep = keyof typeof STEPS;

/** The states in which the guest has not run on this host yet. */
export const ARRIVING_STATES: readonly string[] = ['reserved', 'receiving', 'starting', 'restoring', 'prepared'];

/** The first record of a guest. */
export function reservedRecord(ref: GuestRef, want: Reservation): GuestRecord {
  return { ref, token: want.token, want, images: false, stopped: [], state: 'reserved' };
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
 * Owns the state of a guest. A step first calls {@link admit}, and then its transitions. An illegal transition changes
 * nothing and throws PLUMP_SYSTEM. A legal one takes effect even if `save` fails, and then throws that error.
 */
export class GuestLife {
  readonly #id: string;
  readonly #save: (change: Partial<GuestRecord>) => void;
  #state: GuestState;

  /** @param save gets each new state, with the fields of the record that must be stored in the same write */
  constructor({ ref, state }: Pick<GuestRecord, 'ref' | 'state'>, save: (change: Partial<GuestRecord>) => void) {
    this.#id = ref.id;
    this.#state = state;
    this.#save = save;
  }

  get state(): GuestState {
    return this.#state;
  }

  /** True while images can arrive, so that their reservation counts and can grow. */
  get awaitsImages(): boolean {
    return this.#state === 'reserved' || this.#state === 'receiving';
  }

  /** Decides whether a step has work to do, and changes nothing. @throws PlumpError PLUMP_REFUSED */
  admit(step: GuestStep): 'begins' | 'done' {
    const { begins, done = [] }: StepRule = STEPS[step];
    if (begins.includes(this.#state)) return 'begins';
    if (done.includes(this.#state)) return 'done';
    throw new PlumpError('PLUMP_REFUSED', `job ${this.#id} cannot take the step '${step}' in the state ${this.#state}`);
  }

  /** Admits a request that home can retry later, such as a signal. @throws PlumpError PLUMP_BUSY */
  checkRunning(): void {
    if (this.#state !== 'running')
      throw new PlumpError('PLUMP_BUSY', `job ${this.#id} is in the state ${this.#state}, not running`);
  }

  beginStart(spec: JobSpec): void {
    this.#enter(STEPS.start.begins, 'starting', { spec });
  }

  /** @param pid the host PID of the job's PID 1, unless that has exited already */
  started(pid: number | undefined): void {
    this.#finish(['starting'], 'running', { started: {}, ...(pid !== undefined && { pid }) });
  }

  /** The record keeps the reason for a repeated request. */
  failExec(started: Started): void {
    this.#finish(['starting'], 'over', { started });
  }

  beginReceiving(): void {
    this.#finish(STEPS.prepare.begins, 'receiving');
  }

  beginRestore(spec: JobSpec, dump: DumpRecord): void {
    this.#enter(STEPS.restore.begins, 'restoring', { spec, dump });
  }

  restored(): void {
    this.#finish(['restoring'], 'prepared');
  }

  go(): void {
    this.#finish(STEPS.go.begins, 'running');
  }

  /** @param stopped the host PIDs of the tasks that must stay stopped afterwards */
  quiesce(stopped: readonly number[]): void {
    this.#enter(STEPS.quiet.begins, 'quiet', { stopped });
  }

  beginDump(): void {
    this.#enter(STEPS.dump.begins, 'dumping', { images: false });
  }

  /** @param target undefined for a checkpoint */
  dumped(dump: DumpRecord, target: string | undefined): void {
    this.#finish(['dumping'], 'dumped', { images: true, dump, ...(target !== undefined && { target }) });
  }

  resume(): void {
    this.#finish(STEPS.resume.begins, 'running', { images: false });
  }

  /** Ends the guest in any state. Its tasks have exited, or were killed and have yet to exit. */
  end(): void {
    this.#enter([this.#state], 'over');
  }

  /** A transition that follows the work of a step. A guest that has ended during that work stays `over`. */
  #finish(from: readonly GuestState[], to: GuestState, fields?: Partial<GuestRecord>): void {
    if (this.#state !== 'over') this.#enter(from, to, fields);
  }

  #enter(from: readonly GuestState[], to: GuestState, fields?: Partial<GuestRecord>): void {
    if (!from.includes(this.#state))
      throw new PlumpError('PLUMP_SYSTEM', `job ${this.#id} cannot change from the state ${this.#state} to ${to}`);
    this.#state = to;
    this.#save({ ...fields, state: to });
  }
}

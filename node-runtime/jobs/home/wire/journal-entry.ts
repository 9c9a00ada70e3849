// Converts a job to and from the JSON object that the journal stores. Released agents have written this format, and
// an agent that policy-rc.d has kept running through an upgrade hands its running jobs to the next release in it.
import { type Obstacle, textsOf } from '../../../common/model/obstacles/obstacle.ts';
import { PIN_KINDS } from '../../../common/model/obstacles/job-kinds.ts';
import type { Job, JobOptions, Losses, StaleCopy } from '../../job/core/job.ts';
import { moveOf, trialCopy } from '../../job/core/job.ts';
import {
  captureOf,
  endOf,
  isStarting,
  type JobEnd,
  type JobState,
  type Move,
  originOf,
} from '../../job/core/job-state.ts';

type Converted = 'state' | 'options' | 'pinned' | 'staleCopies' | 'signals' | 'lastSave' | 'losses' | Unstored;
type Unstored = 'movedAtMs' | 'isDeputyGone' | 'trial';

export interface StoredJob extends Omit<Job, Converted>, Omit<Losses, 'reason'> {
  readonly state: 'starting' | 'running' | 'ended';
  readonly pinned: readonly string[];
  readonly wish: JobOptions;
  readonly owed: readonly StaleCopy[];
  /** Missing in the entries of daa67a7. */
  readonly signals?: Job['signals'];
  /** The capture program searches the file for this field. */
  readonly capture?: 'open' | 'decided' | undefined;
  readonly recovery?: 'checkpoint' | 'start' | undefined;
  readonly move?: (Move & { readonly phase: 'open' | 'decided' }) | undefined;
  /** The generation after which the host must resume the job. It equals `saving` after a checkpoint. */
  readonly resuming?: number | undefined;
  readonly saving?: number | undefined;
  readonly lostBecause?: string | undefined;
  readonly end?: JobEnd | undefined;
}

export function storedJob(job: Job): StoredJob {
  const { movedAtMs: _moved, isDeputyGone: _gone, trial: _trial, ...stored } = job;
  const { state, options, staleCopies, lastSave, losses, ...same } = stored;
  const { reason, ...counts } = losses ?? {};
  const [move, origin] = [moveOf(job), originOf(job)];
  return {
    ...same,
    ...counts,
    state: state.name === 'ended' ? 'ended' : isStarting(job) ? 'starting' : 'running',
    pinned: textsOf(job.pinned),
    wish: options,
    owed: [...staleCopies, ...trialCopy(job)],
    capture: captureOf(job),
    recovery: origin === 'checkpoint' ? 'checkpoint' : origin === 'retry' ? 'start' : undefined,
    move: move && { phase: state.name === 'arriving' ? 'decided' : 'open', ...move },
    resuming: 'generation' in state ? state.generation : undefined,
    saving: lastSave,
    lostBecause: reason,
    end: endOf(job),
  };
}

export function jobFromStored(stored: StoredJob): Job {
  const { state: _s, capture: _c, recovery: _r, move: _m, resuming: _g, end: _e, ...stateless } = stored;
  const { wish, owed, signals = [], saving, lostBecause, retried, resumed, ...same } = stateless;
  const counts = { ...(retried !== undefined && { retried }), ...(resumed && { resumed }) };
  return {
    ...same,
    state: stateOf(stored),
    pinned: stored.pinned.map(storedPin),
    options: wish,
    staleCopies: owed,
    signals,
    ...(saving !== undefined && { lastSave: saving }),
    ...(lostBecause !== undefined && { losses: { reason: lostBecause, ...counts } }),
  };
}

/** This format has only the text of a pin. */
function storedPin(text: string): Obstacle {
  const kinds = Object.keys(PIN_KINDS) as (keyof typeof PIN_KINDS)[];
  const patternOf = (template: string) => template.replace(/[()]/g, '\\$&').replace(/\{\w+\}/g, '.*');
  const fits = (kind: keyof typeof PIN_KINDS) => new RegExp(`^${patternOf(PIN_KINDS[kind].text)}$`, 's').test(text);
  return { kind: kinds.find(fits) ?? 'needs-home', text };
}

/** The journal does not tell `reserving` from `starting`, so a chosen host counts as the owner. */
function stateOf({ state, generation, capture, recovery, move, resuming, saving, end }: StoredJob): JobState {
  if (end !== undefined)
    return { name: 'ended', end: { status: end.status, text: end.text }, ...(capture && { capture }) };
  if (state === 'starting') {
    if (capture === 'decided') return { name: 'handingOver' };
    const origin = capture === 'open' ? 'capture' : recovery === 'start' ? 'retry' : (recovery ?? 'new');
    return { name: generation === 0 ? 'unplaced' : 'starting', origin };
  }
  if (move !== undefined) {
    const { phase, ...copy } = move;
    return phase === 'decided' ? { name: 'arriving' } : { name: 'migrating', move: copy, isCleared: true };
  }
  if (resuming !== undefined) return { name: resuming === saving ? 'saving' : 'aborting', generation: resuming };
  return { name: 'running' };
}

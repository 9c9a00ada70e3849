// Takes back what a job has changed since its checkpoint, and puts that back if the job then does not run.
// See docs/internals/undo.md.
import { textOf } from '../../../../common/base/byte-text.ts';
import { messageOf, PlumpError } from '../../../../common/base/errors.ts';
import { C_CONSTANTS } from '../../../../common/model/c-constants.ts';
import type { JobUser } from '../../../../common/model/job/job-spec.ts';
import type { Job } from '../../../job/core/job.ts';
import type { Uses } from '../home-parts.ts';
import type { UndoRange, UndoRefusal, UndoReport } from '../undo-logs.ts';
import { type Checkpoint, hasRunOn, refreshed, type SavedFile, type UndoMarks } from './checkpoint-store.ts';

type Deps = Uses<'undo' | 'files' | 'checkpoints' | 'event'>;

/** How a checkpoint is to be resumed. */
export interface UndoChoice {
  /** A confined user's list may have changed since the checkpoint. */
  readonly user: JobUser;
  /** The deputy that has written the output is still there, and leaves out what is repeated. */
  readonly keepsOutput: boolean;
}

const REASONS: Readonly<Record<UndoRefusal['kind'], (path: string, error: string) => string>> = {
  changed: (path) => `another program has also changed ${path} since the checkpoint`,
  moved: (path) => `${path} has changed since the job moved a directory above it, and may be another program's`,
  impossible: (path) => `the job's change of ${path} since the checkpoint cannot be taken back`,
  unlisted: (path) => `the job has changed ${path}, which your list no longer allows`,
  incomplete: () =>
    `the log of the job's changes is incomplete, because it has exceeded ${C_CONSTANTS.MAX_UNDO_MB} MB or a million changes, or its disk was full`,
  finished: () => 'the job has since ended with status 0',
  space: () => 'the disk of the checkpoints has no space to keep what the undo would remove',
  failed: (path, error) => `the job's change of ${path} cannot be taken back: ${error}`,
};

export function refusalText({ id }: Checkpoint, { kind, path, error }: UndoRefusal): string {
  const advice = `'plumpos resume --no-undo ${id}' continues with the files as they are, and may double what the job has written`;
  return `${REASONS[kind](textOf(path), error)}; ${advice}`;
}

/** A stopped job's deputy has written only what the job had printed before the checkpoint. */
function rangeOf(checkpoint: Checkpoint, marks: UndoMarks, { user, keepsOutput }: UndoChoice): UndoRange {
  const output = keepsOutput || !hasRunOn(checkpoint) ? undefined : marks.output;
  return { user, id: checkpoint.id, files: marks.files, output };
}

/** Returns undefined for a checkpoint without an undo log. */
export async function checkUndo(
  { undo }: Pick<Deps, 'undo'>,
  checkpoint: Checkpoint,
  choice: UndoChoice,
): Promise<UndoReport | undefined> {
  return checkpoint.undo && (await undo?.check(rangeOf(checkpoint, checkpoint.undo, choice), checkpoint.files ?? []));
}

/** The changes of one resume from one checkpoint. No copy of the job may be able to write during its calls. */
export class Undo {
  readonly #home: Deps;
  readonly #job: Job;
  readonly #checkpoint: Checkpoint;
  readonly #choice: UndoChoice;
  readonly #isSkipped: boolean;
  #hasChanged = false;

  constructor(home: Deps, job: Job, checkpoint: Checkpoint) {
    this.#home = home;
    this.#job = job;
    this.#checkpoint = checkpoint;
    this.#choice = { user: job.spec.user, keepsOutput: job.losses !== undefined };
    this.#isSkipped = job.options.skipsUndo === true && job.losses === undefined;
  }

  get #current(): Checkpoint {
    return refreshed(this.#home.checkpoints, this.#checkpoint);
  }

  /** Returns undefined if nothing is to be taken back. */
  async check(): Promise<UndoReport | undefined> {
    return this.#isSkipped ? undefined : await checkUndo(this.#home, this.#current, this.#choice);
  }

  /** Afterwards the checkpoint's log is empty, and the job's changes go there. @throws PlumpError */
  async takeBack(): Promise<void> {
    const { undo } = this.#home;
    const checkpoint = this.#current;
    if (undo === undefined || checkpoint.undo === undefined) return;
    let marks = checkpoint.undo;
    if (!this.#isSkipped) {
      const own = await this.#begin();
      marks = { ...marks, kept: marks.kept ?? own };
      await this.#amend({ undo: marks });
      this.#hasChanged = true;
      const { refusal, written } = await undo.apply(rangeOf(checkpoint, marks, this.#choice), this.#job.id);
      if (refusal !== undefined) throw new PlumpError('PLUMP_REFUSED', refusalText(checkpoint, refusal));
      marks = { ...marks, ...(written !== undefined && { written }) };
    }
    const [next, files] = [await this.#begin(), await this.#identifyAgain(checkpoint)];
    if (!this.#isSkipped) await this.#amend({ undo: this.#marksFrom(next, marks), files });
    else this.#skippedMarks = this.#marksFrom(next, marks);
  }

  /** Without an undo, the log must stay whole for as long as the job has not run. */
  #skippedMarks: UndoMarks | undefined;

  /** Call it right before the job runs. What the undo has removed is no longer put back after that. */
  async commit(): Promise<void> {
    const marks = this.#skippedMarks ?? this.#current.undo;
    if (marks === undefined) return;
    const { kept: _kept, ...undo } = marks;
    await this.#amend({ undo, wasResumed: true });
    this.#hasChanged = false;
  }

  /** It never throws. The checkpoint stays usable, because its log then has these changes. */
  async putBack(): Promise<void> {
    const { undo, event } = this.#home;
    const { id, undo: marks } = this.#current;
    if (!this.#hasChanged || undo === undefined || marks?.kept === undefined) return;
    const { kept, ...others } = marks;
    try {
      await this.#begin();
      const { refusal } = await undo.apply({ user: this.#choice.user, id, files: kept }, this.#job.id);
      if (refusal !== undefined)
        throw new PlumpError('PLUMP_REFUSED', REASONS[refusal.kind](textOf(refusal.path), refusal.error));
      await this.#amend({ undo: others });
    } catch (error) {
      event('job.trouble', `the files of checkpoint ${id} stay as they were at its time: ${messageOf(error)}`);
    }
  }

  #marksFrom(files: number, marks: UndoMarks): UndoMarks {
    return { ...marks, files, output: this.#choice.keepsOutput ? marks.output : files };
  }

  /** A file that the job has removed comes back as another one. */
  async #identifyAgain({ files = [] }: Checkpoint): Promise<SavedFile[]> {
    const paths = files.map(({ path }) => path);
    const states = (await this.#home.files?.identify(this.#choice.user, paths)) ?? [];
    return files.map((file, index) => {
      const now = states[index];
      return typeof now === 'object' ? { ...file, inode: now.inode, identity: now.identity } : file;
    });
  }

  async #begin(): Promise<number> {
    return (await this.#home.undo?.begin(this.#choice.user, this.#checkpoint.id, this.#job.id)) ?? 0;
  }

  async #amend(facts: Pick<Checkpoint, 'undo' | 'files' | 'wasResumed'>): Promise<void> {
    await this.#home.checkpoints?.amend(this.#checkpoint, facts);
  }
}

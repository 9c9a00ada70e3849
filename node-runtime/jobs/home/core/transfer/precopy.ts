// Drives the rounds in which the source copies a running job's memory. See "Pre-copy" in docs/internals/migration.md.
import { PlumpError } from '../../../../common/base/errors.ts';
import { MAX_ROUNDS, type PrecopyRecord } from '../../../../common/model/job/guest.ts';

export interface PrecopySteps {
  /** Asks the source for the round with this number. */
  round(number: number): Promise<PrecopyRecord>;
  /** Makes sure that the target has reserved enough for images of this size. */
  fit(imageBytes: number): Promise<void>;
  /** Whether the job should leave as early as possible, whatever the pause. */
  isUrgent(): boolean;
}

/**
 * Runs rounds until the source's stop rule ends them.
 * @returns the number of rounds on which the final dump may build
 */
export async function precopy({ more }: PrecopyRecord, steps: PrecopySteps): Promise<number> {
  let rounds = 0;
  for (let wanted = more; wanted && !steps.isUrgent() && rounds < MAX_ROUNDS; ) {
    const record = await steps.round(++rounds);
    // The copy also holds pages that the job has freed since. A full dump replaces it, and may still fit.
    if (await isRefused(steps.fit(record.imageBytes))) return 0;
    wanted = record.more;
  }
  return rounds;
}

async function isRefused(request: Promise<void>): Promise<boolean> {
  try {
    await request;
    return false;
  } catch (error) {
    if (error instanceof PlumpError && error.code === 'PLUMP_REFUSED') return true;
    throw error;
  }
}

// Adds to a list of checkpoints which of them a resume would refuse at present.
import { messageOf, PlumpError } from '../../../../common/base/errors.ts';
import type { CheckpointView } from '../../../../common/model/job/checkpoint.ts';
import type { Uses } from '../home-parts.ts';
import { repeatedSends, resumeBlocker } from './checkpoint-store.ts';
import { changedFile, continuedOutputs } from './saved-files.ts';
import { checkUndo, refusalText } from './undo.ts';

/** The list must arrive even if a file system hangs. */
const TIMEOUT_MS = 15_000;
const UNCHECKED = { unchecked: true } as const;

type Deps = Uses<'clock' | 'files' | 'checkpoints' | 'undo'>;
type Verdict = Pick<CheckpointView, 'unresumable' | 'unchecked'>;

/** It reads the jobs' files as their users, and changes nothing. */
export async function withVerdicts(home: Deps, views: readonly CheckpointView[]): Promise<CheckpointView[]> {
  const verdicts: Verdict[] = [];
  let isLate = false;
  const checkAll = async () => {
    for (const view of views) if (!isLate) verdicts.push(await verdictOn(home, view));
  };
  await new Promise<void>((resolve) => {
    const timer = home.clock.after(TIMEOUT_MS, resolve);
    void checkAll().finally(() => {
      timer[Symbol.dispose]();
      resolve();
    });
  });
  isLate = true;
  return views.map((view, index) => ({ ...view, ...(verdicts[index] ?? UNCHECKED) }));
}

async function verdictOn(home: Deps, { id, pid }: CheckpointView): Promise<Verdict> {
  const { files, checkpoints } = home;
  const { checkpoint, problem } = checkpoints?.get(id) ?? {};
  if (checkpoint === undefined || files === undefined) return verdict(problem);
  try {
    // The rules of the job's time may be gone, and a resume checks the present ones.
    const { grant: _grant, ...user } = checkpoint.spec.user;
    const report = await checkUndo(home, checkpoint, {
      user: pid === undefined ? user : checkpoint.spec.user,
      keepsOutput: pid !== undefined,
    });
    // A job that runs may be in the middle of a change.
    const refusal = pid === undefined || report?.refusal?.kind === 'incomplete' ? report?.refusal : undefined;
    const change =
      repeatedSends(checkpoint) ??
      (refusal && refusalText(checkpoint, refusal)) ??
      (await changedFile(files, checkpoint, { undone: report?.files }));
    // A job that still runs would resume with its own deputy, which has its pipes and outputs.
    if (change !== undefined || pid !== undefined) return verdict(change);
    await continuedOutputs(files, checkpoint);
    return verdict(resumeBlocker(checkpoint.spec));
  } catch (error) {
    return error instanceof PlumpError && error.code === 'PLUMP_REFUSED' ? verdict(messageOf(error)) : UNCHECKED;
  }
}

function verdict(unresumable: string | undefined): Verdict {
  return unresumable === undefined ? {} : { unresumable };
}

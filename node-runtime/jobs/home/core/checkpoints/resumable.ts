// Adds to a list of checkpoints which of them a resume would refuse at present.
import { messageOf, PlumpError } from '../../../../common/base/errors.ts';
import type { CheckpointView } from '../../../../common/model/job/checkpoint.ts';
import type { Uses } from '../home-parts.ts';
import { resumeBlocker } from './checkpoint-store.ts';
import { changedFile, continuedOutputs } from './saved-files.ts';

/** The list must arrive even if a file system hangs. */
const TIMEOUT_MS = 15_000;
const UNCHECKED = { unchecked: true } as const;

type Deps = Uses<'clock' | 'files' | 'checkpoints'>;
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

async function verdictOn({ files, checkpoints }: Deps, { id, pid }: CheckpointView): Promise<Verdict> {
  const { checkpoint, problem } = checkpoints?.get(id) ?? {};
  if (checkpoint === undefined || files === undefined) return verdict(problem);
  try {
    const change = await changedFile(files, checkpoint);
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

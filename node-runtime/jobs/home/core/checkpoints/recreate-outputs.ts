// Gives a job that is about to be resumed the outputs that it has renamed since its checkpoint, as they were then.
// See "Renamed outputs" in docs/internals/checkpoints.md.
import { PlumpError } from '../../../../common/base/errors.ts';
import type { UserFiles } from '../user-files.ts';
import { type Checkpoint, type CheckpointStore, refreshed } from './checkpoint-store.ts';
import { begunOutput, sourceOf } from './renamed-outputs.ts';

/**
 * No copy of the job may be able to write, and no other call for this checkpoint may be in progress. It can be
 * interrupted at any point and repeated.
 * @param checkWanted throws if the resume was given up
 * @throws PlumpError that names the file
 */
export async function recreateOutputs(
  userFiles: UserFiles,
  store: Pick<CheckpointStore, 'get' | 'amend'>,
  saved: Checkpoint,
  checkWanted: () => void,
): Promise<void> {
  const { user } = saved.spec;
  for (const [index, file] of (saved.files ?? []).entries()) {
    const { path, size, mode, unfinished } = file;
    if (unfinished?.sum === undefined || mode === undefined) continue;
    const checkpoint = refreshed(store, saved);
    const [now] = await userFiles.identify(user, [path]);
    const source = await sourceOf(userFiles, checkpoint, file, now);
    if (source === undefined) continue;
    if (typeof source === 'string') throw new PlumpError('PLUMP_REFUSED', source);
    const begun = await begunOutput(userFiles, checkpoint, file, source);
    if (begun !== undefined) throw new PlumpError('PLUMP_REFUSED', begun);
    const target = { path, size, mode, sum: unfinished.sum, key: `${saved.id}-${index}` };
    checkWanted();
    if (source.path === path) {
      await userFiles.rewind(user, target, source.identity);
      continue;
    }
    await userFiles.copy(user, source.path, target, async (identity) => {
      const { copies = {} } = checkpoint;
      await store.amend(checkpoint, { copies: { ...copies, [path]: [...(copies[path] ?? []), identity] } });
      checkWanted();
    });
  }
  if (saved.delivered !== undefined && saved.files?.some(({ unfinished }) => unfinished !== undefined) === true)
    await store.amend(saved, { wasResumed: true });
}

// Takes over what a job could not reach at home, and checks the files that its host names for a checkpoint.
import { textOf } from '../../../common/base/byte-text.ts';
import { PlumpError } from '../../../common/base/errors.ts';
import type { Job } from '../../job/core/job.ts';
import type { HomeDeps } from './home-deps.ts';
import type { JobHook } from './hooks.ts';

type Deps = Pick<HomeDeps, 'confinements' | 'notes'>;

/** It must come before the hooks that record the job's end or pass on its lane. */
export function refusalsHook(home: Deps): JobHook {
  return { ended: (job, { next }) => next === undefined && noteRefusals(home, job, true) };
}

export function noteRefusals({ notes }: Pick<Deps, 'notes'>, job: Job, isOver = false): void {
  const refusals = notes?.refusalsOf(job, isOver);
  if (refusals !== undefined) job.refusals = refusals;
  if (job.deputyRefusal !== undefined) noteDeputyRefusal(job, job.deputyRefusal);
}

/** @param text the message that the job's deputy has printed */
export function noteDeputyRefusal(job: Job, text: string): void {
  const { texts = [], hints = [] } = job.refusals ?? {};
  job.deputyRefusal = text;
  job.refusals = { texts: [...new Set([...texts, text])], hints, failsJob: true };
}

/**
 * Returns the files at home's own paths.
 * @throws PlumpError PLUMP_REFUSED if the job cannot have one of them, or if a resume would hide its refusal
 */
export function placedFiles<File extends { readonly path: string }>(
  home: Deps,
  job: Job,
  files: readonly File[],
): File[] {
  const { confinements } = home;
  noteRefusals(home, job);
  if (job.refusals?.failsJob === true) throw new PlumpError('PLUMP_REFUSED', job.refusals.texts[0] ?? '');
  if (confinements === undefined || job.spec.user.grant === undefined) return [...files];
  return files.map((file) => {
    const path = confinements.placeOf(job.spec.user, file.path);
    if (path === undefined)
      throw new PlumpError('PLUMP_REFUSED', `its host names ${textOf(file.path)}, which is not in your list`);
    return { ...file, path };
  });
}

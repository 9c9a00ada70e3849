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
  const refusals = notes?.refusalsOf(job.spec.user, job.id, isOver);
  if (refusals !== undefined) job.refusals = refusals;
}

/**
 * Returns the files at home's own paths. A resume recreates only those with `isListed`.
 * @throws PlumpError PLUMP_REFUSED if the job cannot have one of them, or if a resume would hide its refusal
 */
export function placedFiles<File extends { readonly path: string }>(
  home: Deps,
  job: Job,
  files: readonly File[],
): (File & { readonly isListed?: boolean })[] {
  const { confinements } = home;
  noteRefusals(home, job);
  if (job.refusals?.failsJob === true) throw new PlumpError('PLUMP_REFUSED', job.refusals.texts[0] ?? '');
  if (confinements === undefined || job.spec.user.grant === undefined) return [...files];
  return files.map((file) => {
    const place = confinements.placeOf(job.spec.user, file.path);
    if (place === undefined)
      throw new PlumpError('PLUMP_REFUSED', `its host names ${textOf(file.path)}, which is not in your list`);
    return { ...file, ...place };
  });
}

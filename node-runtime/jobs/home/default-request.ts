// Fits the request of a user without a list to her default rules.
import { constants } from 'node:fs';
import type { ChosenMounts } from '../../common/model/job/guest-ops.ts';
import type { JobUser } from '../../common/model/job/job-spec.ts';
import { obstacle, type Obstacle } from '../../common/model/obstacles/obstacle.ts';
import type { JobMounts } from '../home-services/job-mounts.ts';
import type { RunRequest } from './wire/decode.ts';

export interface FittedRequest {
  readonly user: JobUser;
  readonly request: RunRequest;
  /** The working directory and the descriptors that keep the job at home. */
  readonly closed: readonly Obstacle[];
}

/** A host opens the files of redirections itself. If it may not, the deputy serves stdio through a pipe. */
export async function fitToDefaults(
  files: Pick<JobMounts, 'withDefaults' | 'refusedAmong'>,
  caller: JobUser,
  cwd: string,
  request: RunRequest,
  chosen: ChosenMounts,
): Promise<FittedRequest> {
  const { program } = request;
  const user = await files.withDefaults(caller, program, chosen);
  if (request.nomig && request.where === 'home') return { user, request, closed: [] };
  const descriptors = [...program.stdio.map((kind, fd) => ({ fd, kind })), ...(program.extras ?? [])];
  const opened = descriptors.flatMap(({ fd, kind }) =>
    typeof kind === 'object' && 'path' in kind
      ? { fd, path: kind.path, modes: (kind.flags & (constants.O_WRONLY | constants.O_RDWR)) === 0 ? 'r' : 'w' }
      : [],
  );
  const refused = await files.refusedAmong(user, [...opened, { fd: Infinity, path: cwd, modes: 'r' }]);
  const stdio = program.stdio.map((kind, index) => (refused.some(({ fd }) => fd === index) ? 'pipe' : kind));
  const closed = refused.flatMap(({ fd, path }) => (fd > 2 ? obstacle('closed-file', { path }) : []));
  return { user, request: { ...request, program: { ...program, stdio } }, closed };
}

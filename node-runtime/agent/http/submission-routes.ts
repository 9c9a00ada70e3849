// The routes of the local HTTP API for the caller's store of detached sweeps and Slurm jobs.
import { integer, object } from '../../common/base/decoder.ts';
import { PlumpError } from '../../common/base/errors.ts';
import { MAX_ARRAY_JOBS } from '../../common/model/job/submission.ts';
import type { AgentApi } from './agent-api.ts';
import { callerOf, decodeBody, requireUid } from './request-input.ts';
import type { Route } from './routes.ts';

const decodeCount = object({ count: integer(1, MAX_ARRAY_JOBS) });

export const SUBMISSION_ROUTES: readonly Route[] = [
  {
    method: 'POST',
    path: '/v1/submissions/numbers',
    run: async (api, { body, response }) => {
      const { uid, gid } = callerOf(response);
      return { json: await submissionsOf(api).takeNumbers(uid, gid, decodeBody(decodeCount, body).count) };
    },
  },
  {
    method: 'POST',
    path: '/v1/submissions/start',
    run: (api, { uid }) => {
      submissionsOf(api).start(requireUid(uid));
      return { json: {} };
    },
  },
];

function submissionsOf({ submissions }: AgentApi): NonNullable<AgentApi['submissions']> {
  if (submissions === undefined) throw new PlumpError('PLUMP_REFUSED', 'only a head keeps detached work');
  return submissions;
}

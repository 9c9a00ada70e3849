// The routes of the local HTTP API for checkpoints. `plumpos resume` uses run.sock instead, as `plumpos run` does.
import { boolean, integer, object, optional } from '../../common/base/decoder.ts';
import { checkpointIdText } from '../../common/model/job/checkpoint.ts';
import { decodeBody, requireUid } from './request-input.ts';
import type { Route } from './routes.ts';

const decodeTake = object({ pid: integer(1, 2 ** 22), stop: optional(boolean) });
const decodeId = object({ id: checkpointIdText });

export const CHECKPOINT_ROUTES: readonly Route[] = [
  {
    method: 'POST',
    path: '/v1/jobs/checkpoint',
    run: async (api, { uid, body }) => {
      const { pid, stop = false } = decodeBody(decodeTake, body);
      return { json: await api.jobs.checkpoint(requireUid(uid), pid, stop) };
    },
  },
  {
    method: 'GET',
    path: '/v1/checkpoints',
    run: async (api, { uid }) => ({ json: await api.jobs.checkpoints().checkedList(requireUid(uid)) }),
  },
  {
    method: 'POST',
    path: '/v1/checkpoints/remove',
    run: async (api, { uid, body }) => {
      await api.jobs.checkpoints().remove(requireUid(uid), decodeBody(decodeId, body).id);
      return { json: {} };
    },
  },
];

// The client of the checkpoint routes of the local agent's API.
import { textOf } from '../../common/base/byte-text.ts';
import { list } from '../../common/base/decoder.ts';
import {
  type CheckpointReport,
  type CheckpointView,
  decodeCheckpointReport,
  decodeCheckpointView,
} from '../../common/model/job/checkpoint.ts';
import type { SendRequest } from './jobs-client.ts';

export interface CheckpointsClient {
  take(pid: number, stop: boolean): Promise<CheckpointReport>;
  list(): Promise<readonly CheckpointView[]>;
  remove(id: string): Promise<void>;
}

/** Saving a large job over a slow network takes a long time, and so does deleting its files. */
const TIMEOUT_MS = 21_600_000;

export function checkpointsClient(request: SendRequest): CheckpointsClient {
  return {
    take: async (pid, stop) =>
      decodeCheckpointReport(await request('POST', '/v1/jobs/checkpoint', { pid, stop }, TIMEOUT_MS), 'the report'),
    list: async () => {
      const views = list(decodeCheckpointView)(await request('GET', '/v1/checkpoints'), 'checkpoints');
      return views.map((view) => ({ ...view, argv: view.argv.map(textOf) }));
    },
    remove: async (id) => void (await request('POST', '/v1/checkpoints/remove', { id }, TIMEOUT_MS)),
  };
}

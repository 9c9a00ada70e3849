// The routes of the local HTTP API for a head's history.
import { object, text } from '../../common/base/decoder.ts';
import { PlumpError } from '../../common/base/errors.ts';
import { HISTORY_PAGE, type HistoryView, type RecordQuery } from '../../common/model/history.ts';
import type { AgentApi } from './agent-api.ts';
import { decodeBody, requireUid } from './request-input.ts';
import type { Route } from './routes.ts';

const decodeMark = object({ text: text() });

/** The caller's uid decides whose jobs it sees. */
export const HISTORY_ROUTES: readonly Route[] = [
  {
    method: 'GET',
    path: '/v1/history/samples',
    run: async (api, { uid, query }) => ({ json: await historyOf(api, uid).samples(queryIn(query)) }),
  },
  ...(['jobs', 'ended', 'moves', 'marks'] as const).map(
    (table): Route => ({
      method: 'GET',
      path: `/v1/history/${table}`,
      run: async (api, { uid, query }) => ({ json: await historyOf(api, uid).records(table, queryIn(query)) }),
    }),
  ),
  {
    method: 'POST',
    path: '/v1/history/marks',
    run: async (api, { uid, body }) => {
      await historyOf(api, uid).mark(decodeBody(decodeMark, body).text);
      return { json: {} };
    },
  },
];

function historyOf({ history }: AgentApi, uid: number | undefined): HistoryView {
  if (history === undefined) throw new PlumpError('PLUMP_REFUSED', 'only a head records a history');
  return history.viewFor(requireUid(uid));
}

function queryIn(query: URLSearchParams): RecordQuery {
  const number = (name: string, otherwise: number) => {
    const given = query.get(name);
    if (given === null) return otherwise;
    if (/^\d{1,15}$/.test(given)) return Number(given);
    throw new PlumpError('PLUMP_USAGE', `the parameter '${name}' must be a whole number, not '${given.slice(0, 40)}'`);
  };
  const before = number('before', Number.MAX_SAFE_INTEGER);
  const limit = number('limit', HISTORY_PAGE);
  return { from: number('from', 0), to: number('to', Date.now()), before, limit, job: query.get('job') ?? '' };
}

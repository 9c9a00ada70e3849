// The routes of the local HTTP API that read and change the settings of other members, and ask for their hardware.
import { PlumpError } from '../../common/base/errors.ts';
import { type ControlRequest, decodeControlRequest } from '../../common/model/member/member-control.ts';
import { decodeBody } from './request-input.ts';
import type { Route } from './routes.ts';

export const MEMBER_ROUTES: readonly Route[] = [
  {
    method: 'GET',
    path: '/v1/members/ctl',
    run: async (api, { query }) => ({ json: await api.control({ on: query.get('on')?.split(',') ?? 'all' }) }),
  },
  {
    method: 'GET',
    path: '/v1/members/hardware',
    async run(api, { query, uid }) {
      if (query.has('report') && uid !== 0)
        throw new PlumpError('PLUMP_DENIED', "only root may read a node's hardware report", { hint: 'use sudo' });
      return { json: await api.hardware(query.get('on')?.split(',') ?? 'all', query.has('report')) };
    },
  },
  {
    method: 'POST',
    path: '/v1/members/ctl',
    mutates: true,
    run: async (api, { body }) => ({ json: await api.control(changeIn(body)) }),
  },
];

function changeIn(body: unknown): ControlRequest {
  const request = decodeBody(decodeControlRequest, body);
  if ((request.set === undefined) === (request.sweep === undefined))
    throw new PlumpError('PLUMP_USAGE', 'the request needs exactly one of the fields set and sweep');
  return request;
}

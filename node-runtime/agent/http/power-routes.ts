// The routes of the local HTTP API that switch nodes off, reboot them and wake them.
import { decodePowerRequest, decodeWakeRequest } from '../../common/model/member/power.ts';
import { decodeBody } from './request-input.ts';
import type { Route } from './routes.ts';

export const POWER_ROUTES: readonly Route[] = [
  {
    method: 'POST',
    path: '/v1/members/power',
    mutates: true,
    run: async ({ power }, { body }) => ({ json: await power.switch(decodeBody(decodePowerRequest, body)) }),
  },
  { method: 'GET', path: '/v1/members/wake', run: async ({ power }) => ({ json: await power.known() }) },
  {
    method: 'POST',
    path: '/v1/members/wake',
    mutates: true,
    run: async ({ power }, { body }) => ({ json: await power.wake(decodeBody(decodeWakeRequest, body)) }),
  },
];

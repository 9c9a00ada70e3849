// The routes of the local HTTP API for the caller's own lists of `mounts` and `confine`, and for her hosts' traffic.
import { decodeMountsChange } from '../../common/model/job/listed-mounts.ts';
import { PATHS } from '../../common/model/paths.ts';
import { readFileTraffic } from '../../jobs/home-services/file-traffic.ts';
import { decodeBody, requireUid } from './request-input.ts';
import type { Route } from './routes.ts';
import { decodeConfinementChange } from '../../common/model/job/confinement.ts';

function listRoutes(path: string, list: 'listedMounts' | 'installed'): Route[] {
  return [
    { method: 'GET', path, run: (api, { uid }) => ({ json: api[list].list(requireUid(uid)) }) },
    {
      method: 'POST',
      path,
      run: (api, request) => {
        const uid = requireUid(request.uid);
        api[list].change(uid, decodeBody(decodeMountsChange, request.body));
        return { json: api[list].list(uid) };
      },
    },
  ];
}

export const MOUNT_ROUTES: readonly Route[] = [
  ...listRoutes('/v1/mounts', 'listedMounts'),
  ...listRoutes('/v1/installed', 'installed'),
  {
    method: 'GET',
    path: '/v1/confinement',
    run: async (api, { uid }) => ({ json: await api.jobs.confinement(requireUid(uid)) }),
  },
  {
    method: 'POST',
    path: '/v1/confinement',
    run: async (api, { uid, body }) => ({
      json: await api.jobs.confinement(requireUid(uid), decodeBody(decodeConfinementChange, body)),
    }),
  },
  {
    method: 'GET',
    path: '/v1/file-traffic',
    run: (_, { uid }) => {
      // The engine of 32-bit nodes lacks this function.
      const agentBusyMs = Math.round(performance.eventLoopUtilization?.().active ?? 0);
      return { json: { ...readFileTraffic(PATHS.run, requireUid(uid)), agentBusyMs } };
    },
  },
];

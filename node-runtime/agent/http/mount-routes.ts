// The routes of the local HTTP API for the caller's own lists of `plumpos mounts`, and for the traffic of her hosts.
import { decodeMountsChange } from '../../common/model/job/listed-mounts.ts';
import { PATHS } from '../../common/model/paths.ts';
import { readFileTraffic } from '../../jobs/home-services/file-traffic.ts';
import { decodeBody, requireUid } from './request-input.ts';
import type { Route } from './routes.ts';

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
    path: '/v1/file-traffic',
    run: (_, { uid }) => ({ json: readFileTraffic(PATHS.run, requireUid(uid)) }),
  },
];

// The routes of the local HTTP API for the caller's own list of FUSE and network mounts.
import { decodeMountsChange } from '../../common/model/job/listed-mounts.ts';
import { decodeBody, requireUid } from './request-input.ts';
import type { Route } from './routes.ts';

export const MOUNT_ROUTES: readonly Route[] = [
  { method: 'GET', path: '/v1/mounts', run: (api, { uid }) => ({ json: api.listedMounts.list(requireUid(uid)) }) },
  {
    method: 'POST',
    path: '/v1/mounts',
    run: ({ listedMounts }, request) => {
      const uid = requireUid(request.uid);
      listedMounts.change(uid, decodeBody(decodeMountsChange, request.body));
      return { json: listedMounts.list(uid) };
    },
  },
];

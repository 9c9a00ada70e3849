// The routes of the local HTTP API for the caller's own list of FUSE and network mounts.
import { PlumpError } from '../../base/errors.ts';
import { decodeMountsChange } from '../../model/listed-mounts.ts';
import { decodeBody } from './request-input.ts';
import type { ApiRequest, Route } from './routes.ts';

export const MOUNT_ROUTES: readonly Route[] = [
  { method: 'GET', path: '/v1/mounts', run: (api, request) => ({ json: api.listedMounts.list(uidOf(request)) }) },
  {
    method: 'POST',
    path: '/v1/mounts',
    run: ({ listedMounts }, request) => {
      listedMounts.change(uidOf(request), decodeBody(decodeMountsChange, request.body));
      return { json: listedMounts.list(uidOf(request)) };
    },
  },
];

function uidOf({ uid }: ApiRequest): number {
  if (uid === undefined) throw new PlumpError('PLUMP_DENIED', 'only a local user has a list of mounts');
  return uid;
}

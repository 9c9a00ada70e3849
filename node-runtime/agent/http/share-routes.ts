// The routes of the local HTTP API for the directories that this member shares through /mfs.
import { decodeShareChange } from '../../common/model/mfs.ts';
import { decodeBody } from './request-input.ts';
import type { Route } from './routes.ts';

export const SHARE_ROUTES: readonly Route[] = [
  { method: 'GET', path: '/v1/shares', run: ({ shares }) => ({ json: shares.list() }) },
  {
    method: 'POST',
    path: '/v1/shares',
    mutates: true,
    run: ({ shares }, { body }) => {
      shares.change(decodeBody(decodeShareChange, body));
      return { json: shares.list() };
    },
  },
];

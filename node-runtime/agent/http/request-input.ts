// Validates the caller and the body of a request to the local HTTP API.
import type { ServerResponse } from 'node:http';
import type { Decoder } from '../../common/base/decoder.ts';
import { PlumpError } from '../../common/base/errors.ts';
import { type PeerCredentials, peerCredentials } from '../../system/linux/net/peer-credentials.ts';

export function callerOf({ socket }: ServerResponse): PeerCredentials {
  const peer = socket === null ? undefined : peerCredentials(socket);
  if (peer === undefined) throw new PlumpError('PLUMP_DENIED', 'cannot determine the calling process');
  return peer;
}

export function requireUid(uid: number | undefined): number {
  if (uid === undefined) throw new PlumpError('PLUMP_DENIED', 'cannot determine the uid of the caller');
  return uid;
}

export function decodeBody<T>(decode: Decoder<T>, body: unknown): T {
  try {
    return decode(body, 'the request');
  } catch (error) {
    throw new PlumpError('PLUMP_USAGE', (error as Error).message);
  }
}

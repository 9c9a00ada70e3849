// Accepts the images of migrations, each part as one HTTP request on the overlay.
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { messageOf } from '../base/errors.ts';
import type { Log } from '../base/log.ts';
import type { ImageReceiver } from '../model/guest-ops.ts';
import { decodeGuestRef } from '../model/guest.ts';
import { tokenText } from '../model/job-spec.ts';
import { decompressed } from './compressed-stream.ts';
import { encodeRefusal } from './rpc-line.ts';

const DRAIN_TIMEOUT_MS = 2000;

/** Returns a server that does not listen yet. It identifies a sender by its address. */
export function createImageServer(images: ImageReceiver, log: Log): Server {
  const server = createServer((request, response) => {
    receiveImages(images, request).then(
      () => send(response, 200, {}),
      (error: unknown) => fail(log, request, response, error),
    );
  });
  server.requestTimeout = 0;
  return server;
}

async function receiveImages(images: ImageReceiver, request: IncomingMessage): Promise<void> {
  const query = new URL(request.url ?? '/', 'http://member').searchParams;
  const given = { home: query.get('home'), id: query.get('id'), generation: Number(query.get('generation')) };
  const token = tokenText(query.get('token') ?? undefined, 'token');
  const receive = query.get('part') === 'memory' ? images.receiveMemory : images.receive;
  // The connection stays open when the receiver stops reading, so that the sender gets the error response.
  const body = decompressed(request.iterator({ destroyOnReturn: false }));
  await receive.call(images, decodeGuestRef(given, 'images'), request.socket.remoteAddress ?? '', token, body);
}

function send(response: ServerResponse, status: number, content: unknown): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(content));
}

function fail(log: Log, request: IncomingMessage, response: ServerResponse, error: unknown): void {
  log.debug('refused images', { from: request.socket.remoteAddress, error: messageOf(error) });
  if (response.headersSent) return void response.destroy();
  send(response, 400, { error: encodeRefusal(error) });
  if (request.complete) return;
  // Drain the unread body so that it does not block the connection, and close the connection if it never ends.
  request.resume();
  setTimeout(() => request.complete || request.socket.destroy(), DRAIN_TIMEOUT_MS).unref();
}

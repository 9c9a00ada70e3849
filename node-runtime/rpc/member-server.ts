// The server side of RPC between members: decodes each request and dispatches it to the host or home operations.
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Server } from 'node:net';
import { messageOf, PlumpError } from '../base/errors.ts';
import type { Log } from '../base/log.ts';
import type { HomeOps, HostOps, ImageReceiver } from '../model/guest-ops.ts';
import { decodeGuestRef, type MemberLoad } from '../model/guest.ts';
import { tokenText } from '../model/job-spec.ts';
import { REPLICATE_CALL, type SettingsReplica } from '../model/settings-replica.ts';
import {
  callPath,
  HOME_CALLS,
  HOST_CALLS,
  IMAGES_PATH,
  LOAD_CALL,
  type MemberCall,
  TIME_CALL,
} from '../model/member-api.ts';
import { PORTS } from '../model/ports.ts';
import { decompressed } from './compressed-stream.ts';
import { SenderBounds } from './sender-bounds.ts';

/** The operations that a member offers. `sender` is the caller's overlay address, which WireGuard authenticates. */
export interface MemberServerDeps {
  listenTcp(server: Server, port: number): void;
  host(sender: string): HostOps;
  home(sender: string): HomeOps;
  load(): Promise<MemberLoad>;
  /** Returns the wall-clock time in ms since 1970. */
  wall(): number;
  /** Stores a replica of the settings of a diskless member. */
  keep(sender: string, given: SettingsReplica): SettingsReplica | undefined;
  readonly images: ImageReceiver;
  readonly log: Log;
}

const MAX_BODY_BYTES = 16 * 2 ** 20;
const MAX_CONNECTIONS = 1024;
const DRAIN_TIMEOUT_MS = 2000;

/** Serves the members' API at this member's overlay address. */
export function startMemberServer(deps: MemberServerDeps): AsyncDisposable {
  const bounds = new SenderBounds();
  const server = createServer((request, response) => {
    dispatch(deps, bounds, request).then(
      (value) => send(response, 200, { value }),
      (error: unknown) => fail(deps.log, request, response, error),
    );
  });
  server.maxConnections = MAX_CONNECTIONS;
  server.requestTimeout = 0;
  server.keepAliveTimeout = 60_000;
  bounds.watch(server);
  server.on('error', (error) =>
    deps.log.error('the RPC server cannot listen on the overlay', { error: error.message }),
  );
  deps.listenTcp(server, PORTS.api);
  return {
    async [Symbol.asyncDispose]() {
      const closed = new Promise((resolve) => server.close(resolve));
      server.closeAllConnections();
      await closed;
    },
  };
}

async function dispatch(deps: MemberServerDeps, bounds: SenderBounds, request: IncomingMessage): Promise<unknown> {
  const sender = request.socket.remoteAddress ?? '';
  const url = new URL(request.url ?? '/', 'http://member');
  if (request.method !== 'POST')
    throw new PlumpError('PLUMP_PROTOCOL', `RPC requests must use POST, not ${request.method}`);
  if (url.pathname === IMAGES_PATH)
    // The connection stays open when the receiver stops reading, so that the sender gets the error response.
    return receiveImages(deps.images, sender, url.searchParams, request.iterator({ destroyOnReturn: false }));
  const name = url.pathname.slice(callPath('').length);
  const args = async (call: MemberCall) =>
    call.args(parse(await bounds.read(sender, request, MAX_BODY_BYTES), name), name);
  if (name === 'load') return args(LOAD_CALL).then(() => deps.load());
  if (name === 'time') return args(TIME_CALL).then(() => deps.wall());
  if (name === 'keep') return deps.keep(sender, (await args(REPLICATE_CALL))[0] as SettingsReplica);
  const [call, ops] = callOf(deps, sender, name);
  return (ops() as Record<string, Operation>)[name]?.(...(await args(call)));
}

type Operation = (...args: readonly unknown[]) => Promise<unknown>;

function callOf(deps: MemberServerDeps, sender: string, name: string): readonly [MemberCall, () => object] {
  if (Object.hasOwn(HOST_CALLS, name)) return [HOST_CALLS[name as keyof HostOps], () => deps.host(sender)];
  if (Object.hasOwn(HOME_CALLS, name)) return [HOME_CALLS[name as keyof HomeOps], () => deps.home(sender)];
  throw new PlumpError('PLUMP_PROTOCOL', `unknown RPC operation '${name.slice(0, 40)}'`);
}

function parse(body: Buffer, name: string): unknown {
  try {
    return JSON.parse(body.toString('utf8'));
  } catch {
    throw new PlumpError('PLUMP_PROTOCOL', `${name}: the request body is not valid JSON`);
  }
}

async function receiveImages(
  images: ImageReceiver,
  sender: string,
  query: URLSearchParams,
  body: AsyncIterable<Uint8Array>,
): Promise<undefined> {
  const given = { home: query.get('home'), id: query.get('id'), generation: Number(query.get('generation')) };
  const token = tokenText(query.get('token') ?? undefined, 'token');
  const receive = query.get('part') === 'memory' ? images.receiveMemory : images.receive;
  await receive.call(images, decodeGuestRef(given, 'images'), sender, token, decompressed(body));
  return undefined;
}

function send(response: ServerResponse, status: number, content: unknown): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(content));
}

function fail(log: Log, request: IncomingMessage, response: ServerResponse, error: unknown): void {
  const known = error instanceof PlumpError ? error.code : 'PLUMP_SYSTEM';
  log.debug('refused an RPC request', {
    url: request.url,
    from: request.socket.remoteAddress,
    error: messageOf(error),
  });
  if (response.headersSent) return void response.destroy();
  send(response, 400, { error: { code: known, message: messageOf(error) } });
  if (request.complete) return;
  // Drain the unread body so that it does not block the connection, and close the connection if it never ends.
  request.resume();
  setTimeout(() => request.complete || request.socket.destroy(), DRAIN_TIMEOUT_MS).unref();
}

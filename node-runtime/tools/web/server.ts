// The HTTP server of `plumpos web`: the page's files for anyone, and data and actions for the holder of the token.
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, isIPv6 } from 'node:net';
import os from 'node:os';
import { type ErrorCode, messageOf, PlumpError } from '../../common/base/errors.ts';
import type { OptionTable } from '../../common/cli/options.ts';
import type { PageFiles } from '../../common/model/page-build.ts';
import { Feed } from './feed.ts';
import { Guards, HttpError, SECURITY_HEADERS } from './guards.ts';
import { Document, ROUTES } from './routes.ts';
import { Snapshots } from './snapshots.ts';
import { offeredOptions } from './start-request.ts';
import type { WebCluster } from './web-cluster.ts';
import type { Refusals } from './wire.ts';

export interface WebServerOptions {
  readonly cluster: WebCluster;
  readonly files: PageFiles;
  readonly runOptions: OptionTable;
  readonly token: string;
  /** An address or a host name. */
  readonly listen: string;
  readonly port: number;
  readonly readOnly: boolean;
  /** The certificate chain and its private key, as PEM. */
  readonly tls?: { readonly cert: string; readonly key: string } | undefined;
}

export interface WebServer extends AsyncDisposable {
  /** The address of the page. The token is in the fragment, which a browser never sends. */
  readonly url: string;
  readonly refusals: Refusals;
}

/** What a request is answered from. */
interface Site extends WebServerOptions {
  readonly guards: Guards;
  readonly refusals: Refusals;
  readonly snapshots: Snapshots;
  readonly feed: Feed;
}

const MAX_BODY_BYTES = 128 * 1024;
const MAX_CONNECTIONS = 512;
const TYPES: Readonly<Record<string, string>> = {
  html: 'text/html',
  js: 'text/javascript',
  css: 'text/css',
  svg: 'image/svg+xml',
};
const STATUS: Partial<Record<ErrorCode, number>> = {
  PLUMP_USAGE: 400,
  PLUMP_PROTOCOL: 400,
  PLUMP_DENIED: 403,
  PLUMP_REFUSED: 409,
  PLUMP_BUSY: 503,
  PLUMP_NO_AGENT: 503,
  PLUMP_UNREACHABLE: 503,
};

/** @throws PlumpError PLUMP_BUSY if the port is taken, or PLUMP_USAGE if the address cannot be used */
export async function startWebServer(options: WebServerOptions): Promise<WebServer> {
  const { cluster, token, listen, port, tls } = options;
  const { address } = await lookup(listen).catch((error: unknown) => Promise.reject(listenError(options, error)));
  const refusals = { ...cluster.refusals, ...readOnlyRefusals(options, address) };
  const snapshots = new Snapshots(cluster, refusals);
  const feed = new Feed(() => snapshots.take());
  const site = { ...options, guards: new Guards(token, listen, tls?.cert), refusals, snapshots, feed };
  const onRequest = (request: IncomingMessage, response: ServerResponse) =>
    void answer(site, request, response).catch((error: unknown) => fail(response, error));
  const server = tls === undefined ? createServer(onRequest) : createTlsServer(tls, onRequest);
  server.maxConnections = MAX_CONNECTIONS;
  server.requestTimeout = 30_000;
  await once(server.listen(port, address), 'listening').catch((error: unknown) =>
    Promise.reject(listenError(options, error)),
  );
  const host = ['0.0.0.0', '::'].includes(address) ? os.hostname() : isIPv6(listen) ? `[${listen}]` : listen;
  return {
    url: `${tls === undefined ? 'http' : 'https'}://${host}:${(server.address() as AddressInfo).port}/#token=${token}`,
    refusals,
    async [Symbol.asyncDispose]() {
      feed[Symbol.dispose]();
      server.close();
      server.closeAllConnections();
    },
  };
}

/** Without TLS, anyone on the network can read the token, so it must not be able to change anything. */
export function readOnlyRefusals(
  { readOnly, tls }: Pick<WebServerOptions, 'readOnly' | 'tls'>,
  address: string,
): Refusals {
  const isLoopback = address === '::1' || /^(?:::ffff:)?127\./.test(address);
  if (!readOnly && (isLoopback || tls !== undefined)) return {};
  const reason = `this page is read-only (${readOnly ? '--read-only' : 'it is served to the network without TLS'})`;
  return { change: reason, start: reason, settings: reason };
}

async function answer(site: Site, request: IncomingMessage, response: ServerResponse): Promise<void> {
  response.setHeaders(new Map(Object.entries(SECURITY_HEADERS)));
  site.guards.checkSite(request.headers);
  const { pathname, searchParams: query } = URL.parse(request.url ?? '', 'http://page') ?? new URL('http://page/?');
  const name = pathname === '/' ? 'index.html' : pathname.slice(1);
  if (request.method === 'GET' && Object.hasOwn(site.files, name))
    return send(response, 200, new Document(TYPES[name.split('.')[1] ?? ''] ?? '', site.files[name] ?? ''));
  site.guards.checkToken(request.headers);
  const key = `${request.method} ${pathname}`;
  if (key === 'GET /api/stream') return site.feed.add(response);
  const route = ROUTES.get(key);
  if (route === undefined) throw new HttpError(404, `there is no route for ${key}`);
  const changes = request.method !== 'GET';
  const refusal = (changes ? site.refusals.change : undefined) ?? (route.needs && site.refusals[route.needs]);
  if (refusal !== undefined) throw new PlumpError('PLUMP_DENIED', refusal);
  const body = changes ? await readBody(request) : undefined;
  const { cluster, snapshots, refusals } = site;
  send(
    response,
    200,
    await route.run({ cluster, snapshots, refusals, runOptions: offeredOptions(site.runOptions), query, body }),
  );
  if (changes) site.feed.refresh();
}

async function readBody(request: IncomingMessage): Promise<unknown> {
  const length = Number(request.headers['content-length'] ?? Number.NaN);
  if (!(length <= MAX_BODY_BYTES))
    throw new HttpError(413, `the body needs a length of at most ${MAX_BODY_BYTES} bytes`);
  const text = Buffer.concat(await request.toArray()).toString('utf8');
  try {
    return JSON.parse(text) as unknown;
  } catch {
    throw new PlumpError('PLUMP_USAGE', 'the body is not JSON');
  }
}

function send(response: ServerResponse, status: number, content: unknown): void {
  const { type, text } =
    content instanceof Document ? content : new Document('application/json', JSON.stringify(content ?? {}));
  response.writeHead(status, { 'content-type': `${type}; charset=utf-8` }).end(text);
}

function fail(response: ServerResponse, error: unknown): void {
  if (response.headersSent) return void response.destroy();
  const known = error instanceof PlumpError ? error : undefined;
  const status = error instanceof HttpError ? error.status : ((known && STATUS[known.code]) ?? 500);
  if (status === 401) response.setHeader('www-authenticate', 'Bearer');
  send(response, status, { error: { code: known?.code, message: messageOf(error), hint: known?.hint } });
}

function listenError({ listen, port }: WebServerOptions, cause: unknown): PlumpError {
  const what = `cannot listen on ${listen} port ${port}`;
  if ((cause as NodeJS.ErrnoException).code === 'EADDRINUSE')
    return new PlumpError('PLUMP_BUSY', `${what}: it is in use`, { hint: '--port 0 takes any free port', cause });
  return new PlumpError('PLUMP_USAGE', `${what}: ${messageOf(cause)}`, { cause });
}

// The guards of the web server: token, Host, Origin, read-only mode, TLS, and what root may not do.
import { once } from 'node:events';
import http, { type IncomingMessage } from 'node:http';
import https from 'node:https';
import test, { type ExecutionContext } from 'ava';
import { agentCluster } from '#runtime/tools/web/agent-cluster.ts';
import { DemoCluster } from '#runtime/tools/web/demo/demo-cluster.ts';
import { ROUTES } from '#runtime/tools/web/routes.ts';
import { readOnlyRefusals, type WebServerOptions } from '#runtime/tools/web/server.ts';
import { selfSigned } from '../../../helpers/tools/certificate.ts';
import { serveForTest, TOKEN } from '../../../helpers/tools/web-server.ts';

const BEARER = { authorization: `Bearer ${TOKEN}` };
const DATA_ROUTES = ['GET /api/stream', ...ROUTES.keys()];

async function serve(t: ExecutionContext, options: Partial<WebServerOptions> = {}, refusals = {}) {
  const cluster = Object.assign(new DemoCluster(2, 0), { refusals });
  const server = await serveForTest(cluster, options);
  t.teardown(async () => (await server[Symbol.asyncDispose](), cluster[Symbol.dispose]()));
  const ask = async (route: string, headers: Record<string, string> = BEARER, body = '{}') => {
    const [method, path] = route.split(' ');
    const target = { host: '127.0.0.1', port: new URL(server.url).port, method, path, headers, ca: options.tls?.cert };
    const sent = (options.tls ? https : http).request(target).end(method === 'POST' ? body : undefined);
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    return { status: response.statusCode, headers: response.headers, text: (await response.toArray()).join('') };
  };
  return { cluster, server, ask };
}

test('every route with data needs the token, and takes it from neither a cookie nor the query', async (t) => {
  const { ask } = await serve(t);
  for (const route of DATA_ROUTES) {
    t.is((await ask(route, {})).status, 401, route);
    t.is((await ask(route, { authorization: `Bearer ${TOKEN}x` })).status, 401, route);
    t.is(
      (await ask(`${route}?token=${TOKEN}`, { cookie: `token=${TOKEN}; plumpos-token=${TOKEN}` })).status,
      401,
      route,
    );
  }
  t.is((await ask('GET /metrics')).status, 200);
  t.is((await ask('GET /constructor')).status, 404);
});

test("the page's files need no token, and come with a strict content security policy", async (t) => {
  const { ask } = await serve(t);
  for (const path of ['/', '/page.js', '/page.css', '/icon.svg']) {
    const { status, headers } = await ask(`GET ${path}`, {});
    t.is(status, 200);
    t.regex(String(headers['content-security-policy']), /^default-src 'none'; .*frame-ancestors 'none'/);
    t.notRegex(String(headers['content-security-policy']), /unsafe|\*|http|data:/);
  }
});

test('a request with a foreign Host or Origin is refused even with the token', async (t) => {
  const { ask } = await serve(t);
  const statusOf = async (headers: Record<string, string>) =>
    (await ask('GET /metrics', { ...BEARER, ...headers })).status;
  for (const host of ['localhost:9000', '127.0.0.1', '[::1]:7680'])
    t.is(await statusOf({ host, origin: `http://${host}` }), 200);
  for (const host of ['other.example', '127.0.0.1.other.example', 'localhost@other.example'])
    t.is(await statusOf({ host }), 403);
  for (const origin of ['http://other.example', 'null', 'http://localhost:1'])
    t.is(await statusOf({ host: 'localhost:2', origin }), 403);
});

test('a read-only server refuses every change', async (t) => {
  const { ask } = await serve(t, { readOnly: true });
  for (const route of DATA_ROUTES.filter((name) => name.startsWith('POST')))
    t.like(await ask(route), { status: 403 }, route);
  t.is((await ask('GET /api/history?last=1000')).status, 200);
});

test('the server is read-only on any address but loopback, unless it has a certificate', (t) => {
  const isReadOnly = (address: string, tls?: WebServerOptions['tls']) =>
    readOnlyRefusals({ readOnly: false, tls }, address).change !== undefined;
  t.deepEqual(
    ['127.0.0.1', '127.0.1.1', '::1'].filter((address) => isReadOnly(address)),
    [],
  );
  t.deepEqual(
    ['0.0.0.0', '::', '192.0.2.127', 'fe80::1'].filter((address) => !isReadOnly(address)),
    [],
  );
  t.false(isReadOnly('0.0.0.0', { cert: '', key: '' }));
});

test('root cannot start a job, and a user cannot change settings or switch nodes off', async (t) => {
  const refusalsOf = (uid: number) => agentCluster({ env: {}, cwd: '/', signal: AbortSignal.abort() }, uid).refusals;
  const root = await serve(t, {}, refusalsOf(0));
  const start = JSON.stringify({ command: 'id', directory: '/', options: [] });
  const block = JSON.stringify({ on: 'all', set: { block: true } });
  t.regex((await root.ask('POST /api/jobs/start', BEARER, start)).text, /starts no jobs as root/);
  t.is(root.cluster.world.jobs.size, 0);
  t.is((await root.ask('POST /api/members/ctl', BEARER, block)).status, 200);
  const user = await serve(t, {}, refusalsOf(1000));
  t.is((await user.ask('POST /api/jobs/start', BEARER, start)).status, 200);
  t.is((await user.ask('POST /api/members/ctl', BEARER, block)).status, 403);
  t.is((await user.ask('POST /api/members/power', BEARER, '{"action":"off","on":"all"}')).status, 403);
  t.is((await user.ask('POST /api/members/wake', BEARER, '{"on":"all"}')).status, 403);
});

test('a bad request gets an error that names the cause', async (t) => {
  const { ask, server, cluster } = await serve(t);
  t.regex(
    (await ask('POST /api/jobs/nice', BEARER, '{"pid":1,"nice":99}')).text,
    /nice must be a whole number from -20/,
  );
  t.regex((await ask('POST /api/jobs/nice', BEARER, '{')).text, /the body is not JSON/);
  t.regex((await ask('POST /api/members/ctl', BEARER, '{"on":"all","set":{"jobs":1}}')).text, /'jobs' is not known/);
  t.is((await ask('POST /api/history/marks', BEARER, 'x'.repeat(140_000))).status, 413);
  t.regex((await ask('GET /api/history?from=x')).text, /'from' must be a whole number/);
  await t.throwsAsync(serveForTest(cluster, { port: Number(new URL(server.url).port) }), { message: /it is in use/ });
});

test('with a certificate the server speaks HTTPS, and answers to the name in it', async (t) => {
  const { ask, server } = await serve(t, { tls: selfSigned('wall.test') });
  const headers = { ...BEARER, host: 'wall.test' };
  t.regex(server.url, /^https:/);
  t.is((await ask('POST /api/history/marks', { ...headers, origin: 'https://wall.test' }, '{"text":"a"}')).status, 200);
  t.is((await ask('GET /metrics', { ...headers, origin: 'http://wall.test' })).status, 403);
});

// Tests the RPC client and server together over the loopback interface.
import { once } from 'node:events';
import { type AddressInfo, connect, type Server, type Socket } from 'node:net';
import test from 'ava';
import { obstacle } from '#runtime/common/model/obstacles/obstacle.ts';
import { Refusal } from '#runtime/common/model/obstacles/refusal.ts';
import { makeLog } from '#runtime/common/base/log.ts';
import { PlumpError } from '#runtime/common/base/errors.ts';
import type { HomeOps, HostOps } from '#runtime/common/model/job/guest-ops.ts';
import { MemberClient } from '#runtime/network/rpc/member-client.ts';
import { startMemberServer } from '#runtime/network/rpc/member-server.ts';
import { NO_IMAGES } from '../../../helpers/network/no-images.ts';
import { jobSpec } from '../../../helpers/jobs/job-spec.ts';

const FIGURES = { work: 250, speed: 5000, cpus: 2, freeMB: 300, blocked: false, pressed: true, unusedMB: 7 };

const log = makeLog({ write: () => {}, wall: () => 0, level: 'error', readable: false });
const ref = { home: '::1', id: '0badcafe', generation: 2 };
const token = 'a'.repeat(32);

/** Starts a server that records the calls it receives, and a client for it. */
async function member(operations: Partial<HostOps>) {
  const calls: unknown[][] = [];
  const record =
    (name: string) =>
    async (...args: unknown[]) =>
      void calls.push([name, ...args]);
  const names = ['reserve', 'start', 'go', 'discard', 'list'];
  const host = { ...Object.fromEntries(names.map((name) => [name, record(name)])), ...operations };
  const listening = new Map<number, Server>();
  const server = startMemberServer({
    listenTcp: (listener, port) => void listening.set(port, listener.listen(0, '::1')),
    host: (sender) => (calls.push(['sender', sender]), host as unknown as HostOps),
    home: () => ({ exited: record('exited'), takeAway: record('takeAway') }) as unknown as HomeOps,
    load: async () => ({ runnable: 1, cpus: 2, freeBytes: 3, figures: FIGURES }),
    wall: () => 1_234_567_890_123,
    keep: (sender, given) => ({ ...given, version: given.version + 1, settings: sender }),
    ...NO_IMAGES,
    log,
  });
  await Promise.all([...listening.values()].map((listener) => once(listener, 'listening')));
  const ports = new Map([...listening].map(([port, listener]) => [port, (listener.address() as AddressInfo).port]));
  const sockets: Socket[] = [];
  const connectTcp = (_address: string, port: number) => {
    const socket = connect(ports.get(port) ?? 0, '::1');
    sockets.push(socket);
    return socket;
  };
  const client = new MemberClient({ connectTcp, nameOf: () => 'n1', restartMs: 500 });
  return { calls, client, server, sockets };
}

test("calls arrive with their arguments and the sender's address", async (t) => {
  const { calls, client, server } = await member({
    start: async (...args) => (calls.push(['start', ...args]), { exec: 2, text: 'no' }),
    discard: async (...args) => (calls.push(['discard', ...args]), { text: 'killed' }),
  });
  const spec = jobSpec({ env: ['A=\u00ff'] });
  t.deepEqual(await client.host('::1').start(ref, spec, token, undefined), { exec: 2, text: 'no' });
  const lane = { id: '0badf00d', keepMs: 1000 };
  t.deepEqual(await client.host('::1').discard(ref, lane), { text: 'killed' });
  await client.home('::1').exited(ref, {});
  t.deepEqual(calls, [
    ['sender', '::1'],
    ['start', ref, spec, token],
    ['sender', '::1'],
    ['discard', ref, lane],
    ['exited', ref, {}],
  ]);
  t.deepEqual(await client.load('::1'), { runnable: 1, cpus: 2, freeBytes: 3, figures: FIGURES });
  const own = { mac: '52:54:00:00:00:01', version: 1, boot: 'a', settings: '{}' };
  t.deepEqual(await client.keep('::1', own), { ...own, version: 2, settings: '::1' });
  client[Symbol.dispose]();
  await server[Symbol.asyncDispose]();
});

test('refusals keep their reason, invalid data is rejected, and a stopped server is unreachable', async (t) => {
  const obstacles = [obstacle('target-memory', { wanted: 2, free: 1 })];
  const { client, server } = await member({
    reserve: () => Promise.reject(new Refusal(obstacles, { message: 'not enough memory' })),
    list: async () => [{ nonsense: true }] as never,
  });
  const want = { token, uid: 1000, memoryBytes: 1, imageBytes: 0, cpuFlags: [] };
  const refusal = await t.throwsAsync(client.host('::1').reserve(ref, want));
  t.like(refusal, { code: 'PLUMP_REFUSED', message: 'not enough memory', obstacles });
  await t.throwsAsync(client.host('::1').go({ ...ref, id: '../etc' }), { code: 'PLUMP_PROTOCOL' });
  await t.throwsAsync(client.host('::1').list(), { code: 'PLUMP_PROTOCOL' });
  await server[Symbol.asyncDispose]();
  const silent = { code: 'PLUMP_UNREACHABLE', message: /^n1 does not answer \(connect ECONNREFUSED / };
  await t.throwsAsync(client.host('::1').go(ref), silent);
  client[Symbol.dispose]();
});

test('calls share one connection, and a slow call does not delay the others', async (t) => {
  const slow = Promise.withResolvers<void>();
  const { client, server, sockets } = await member({ go: () => slow.promise });
  const going = client.host('::1').go(ref);
  const times = await Promise.all(Array.from({ length: 200 }, () => client.time('::1')));
  t.deepEqual(new Set(times), new Set([1_234_567_890_123]));
  slow.resolve();
  await going;
  t.is(sockets.length, 1);
  client[Symbol.dispose]();
  await server[Symbol.asyncDispose]();
});

test('a call is repeated on a new connection if the held one was reset', async (t) => {
  const { client, server, sockets } = await member({});
  await client.time('::1');
  const time = client.time('::1');
  sockets[0]?.destroy(new Error('read ECONNRESET'));
  t.is(await time, 1_234_567_890_123);
  t.is(sockets.length, 2);
  client[Symbol.dispose]();
  await server[Symbol.asyncDispose]();
});

test('a connection that has become silent is replaced after a timeout', async (t) => {
  const { client, server, sockets } = await member({});
  await client.time('::1');
  sockets[0]?.pause();
  await t.throwsAsync(client.time('::1'), { code: 'PLUMP_UNREACHABLE', message: /time timed out after 2 s/ });
  t.is(await client.time('::1'), 1_234_567_890_123);
  t.true(sockets[0]?.destroyed);
  client[Symbol.dispose]();
  await server[Symbol.asyncDispose]();
});

test('a source that cannot reach the target is reported as a timeout, and is not retried', async (t) => {
  const message = 'n2 does not answer (2 heartbeats were missed)';
  let tries = 0;
  const { client, server } = await member({
    send: () => (tries++, Promise.reject(new PlumpError('PLUMP_UNREACHABLE', message))),
  });
  // During a migration the connection has been used before, which is the case that allows a retry.
  await client.load('::1');
  const sending = client.host('::1').send(ref, { overlay: '::2', generation: 3, token });
  await t.throwsAsync(sending, { code: 'PLUMP_TIMEOUT', message });
  t.is(tries, 1);
  client[Symbol.dispose]();
  await server[Symbol.asyncDispose]();
});

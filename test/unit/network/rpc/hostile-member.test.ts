// Tests the RPC server against a compromised member. WireGuard authenticates her address, which is ::1 here; the other
// members are fd00::1 and so on. None of her requests may affect a job that she neither owns nor hosts.
import { once } from 'node:events';
import { type AddressInfo, connect, type Server, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import test, { type ExecutionContext } from 'ava';
import { makeLog } from '#runtime/common/base/log.ts';
import { HOME_CALLS, HOST_CALLS } from '#runtime/common/model/member/member-api.ts';
import { PORTS } from '#runtime/common/model/net/ports.ts';
import { startMemberServer } from '#runtime/network/rpc/member-server.ts';
import { NO_IMAGES } from '../../../helpers/network/no-images.ts';
import { jobSpec } from '../../../helpers/jobs/job-spec.ts';
import { MoveRoom } from '../../../helpers/jobs/move-room/move-room.ts';
import { hasEnded } from '#runtime/jobs/job/core/job-state.ts';

const HOSTILE = '::1';
const TOKEN = 'a'.repeat(32);
const log = makeLog({ write: () => {}, wall: () => 0, level: 'error', readable: false });

interface Answer {
  readonly code: string | undefined;
  readonly value: unknown;
}

/** Starts the server under test. It serves both the host n1 and the home of one running job. */
async function victim(t: ExecutionContext) {
  const room = new MoveRoom();
  const job = await room.run('n1');
  await room.clock.passGently(3000);
  let listening: Server | undefined;
  const server = startMemberServer({
    listenTcp: (item, port) => void (port === PORTS.api && (listening = item.listen(0, '::1'))),
    host: (sender) => room.member('n1').gate.for(sender),
    home: (sender) => room.home.opsFor(sender),
    wall: () => 0,
    load: async () => ({ runnable: 1, cpus: 2, freeBytes: 3 }),
    keep: () => undefined,
    ...NO_IMAGES,
    log,
  });
  if (listening?.listening !== true) await once(listening as Server, 'listening');
  const { port } = (listening as unknown as Server).address() as AddressInfo;
  // Advance the virtual clock while requests are being served.
  const pump = setInterval(() => room.clock.pass(50), 5);
  t.teardown(() => {
    clearInterval(pump);
    return server[Symbol.asyncDispose]();
  });

  const ask = async (name: string, body: string): Promise<Answer> => {
    const socket = connect(port, '::1');
    socket.write(`7 ${name} ${body}\n`);
    const [line] = (await once(createInterface(socket), 'line')) as [string];
    socket.destroy();
    const [, word, json] = /^7 (ok|error) (.*)$/.exec(line) ?? [];
    const value: unknown = json ? JSON.parse(json) : undefined;
    return word === 'ok' ? { code: undefined, value } : { code: (value as Answer).code, value: undefined };
  };
  /** Asserts that the job still runs on n1, and that its home agrees. */
  const untouched = async () => {
    const before = room.files.written(job.id).length;
    await room.clock.passGently(3000);
    t.true(room.files.written(job.id).length > before, 'the job runs on');
    t.deepEqual(room.files.violations, []);
    t.deepEqual(room.copies(), [{ on: 'n1', runs: true, state: 'running' }]);
    t.false(room.home.jobs().some(hasEnded));
  };
  return { room, job, port, ask, untouched };
}

const record = { quiet: { stopped: [] }, bytes: 1, frozenMs: 1, tasks: [] };
const target = { overlay: HOSTILE, generation: 2, token: TOKEN };
const want = { token: TOKEN, uid: 0, memoryBytes: 1, imageBytes: 1, cpuFlags: [], source: HOSTILE };
/** The arguments that follow the job reference, for each host operation. */
const ARGUMENTS: Readonly<Record<Exclude<keyof typeof HOST_CALLS, 'list'>, readonly unknown[]>> = {
  reserve: [want],
  start: [jobSpec({ user: { uid: 0, gid: 0, groups: [] } }), TOKEN],
  cantmove: [],
  libraries: [],
  prepare: [jobSpec()],
  link: [target],
  precopy: [target],
  quiet: [2],
  dump: [target],
  send: [target],
  restore: [jobSpec(), TOKEN, record],
  go: [],
  resume: [2],
  discard: [],
  signal: [9, TOKEN],
  nice: [19],
  steer: [{ hints: [], locked: false, ageMs: 0 }],
};

test('a compromised member can neither list nor affect the guest of another home', async (t) => {
  const { room, job, ask, untouched } = await victim(t);
  const ref = { home: room.homeAddress, id: job.id, generation: job.generation };
  for (const [name, args] of Object.entries(ARGUMENTS)) {
    const answer = await ask(name, JSON.stringify([ref, ...args]));
    t.is(answer.code, 'PLUMP_DENIED', name);
  }
  t.deepEqual((await ask('list', '[]')).value, []);
  await untouched();
});

test('a job of the compromised member with the same ID is a different job', async (t) => {
  const { job, ask, untouched } = await victim(t);
  const hers = { home: HOSTILE, id: job.id, generation: job.generation };
  for (const name of ['cantmove', 'go', 'discard'])
    t.not((await ask(name, JSON.stringify([hers]))).code, 'PLUMP_DENIED', name);
  t.is((await ask('signal', JSON.stringify([hers, 9, TOKEN]))).code, 'PLUMP_REFUSED');
  await untouched();
});

test('a compromised member cannot end or evict a job that it does not host', async (t) => {
  const { room, job, ask, untouched } = await victim(t);
  const ref = { home: room.homeAddress, id: job.id, generation: job.generation };
  const refs = [ref, { ...ref, generation: 2 }, { ...ref, home: HOSTILE }, { ...ref, id: '00000000' }];
  for (const item of refs)
    for (const [name, args] of [
      ['exited', [{}]],
      ['exited', [{ text: 'it is over' }]],
      ['takeAway', []],
    ] as const)
      t.is((await ask(name, JSON.stringify([item, ...args]))).code, 'PLUMP_DENIED', name);
  await untouched();
});

test("home refuses reports from a job's former host, and from its target before the commit", async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1');
  await room.clock.passGently(3000);
  const before = { home: room.homeAddress, id: job.id, generation: job.generation };
  const [n1, n2] = ['n1', 'n2'].map((name) => room.member(name).host.overlay) as [string, string];
  const coming = { ...before, generation: 2 };
  const denied = { code: 'PLUMP_DENIED' };
  const move = room.home.move(job, { member: n2 });
  await room.clock.passGently(400);
  t.is(job.state.name, 'migrating');
  await t.throwsAsync(room.home.opsFor(n2).exited(coming, {}), denied);
  await room.outcome(move);
  await t.throwsAsync(room.home.opsFor(n1).exited(before, {}), denied);
  await t.throwsAsync(room.home.opsFor(n1).exited(coming, {}), denied);
  await t.throwsAsync(room.home.opsFor(n1).takeAway(before), denied);
  t.false(room.home.jobs().some(hasEnded));
});

test("the reason for a job's exit is accepted once and only from its host, even after the job has ended", async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1');
  const ref = { home: room.homeAddress, id: job.id, generation: job.generation };
  const [n1, n2] = ['n1', 'n2'].map((name) => room.member(name).host.overlay) as [string, string];
  room.home.ended(job.id, job.deputy.token, 137);
  await room.clock.passGently(3000);
  await room.home.opsFor(n2).exited(ref, { text: 'of no reason' });
  for (let i = 0; i < 2; i++) await room.home.opsFor(n1).exited(ref, { text: 'its memory was used up' });
  const reported = room.events.filter((event) => event.startsWith('job.killed'));
  t.deepEqual(reported, [`job.killed: job ${job.deputy.pid} on n1: its memory was used up`]);
});

test('replayed requests cannot revive a discarded copy, even with the right token', async (t) => {
  const { room, job, untouched } = await victim(t);
  const door = room.member('n2').gate.for(room.homeAddress);
  const ref = { home: room.homeAddress, id: job.id, generation: 7 };
  await room.outcome(door.reserve(ref, { ...want, token: job.token }));
  await room.outcome(door.discard(ref));
  const gone = { code: 'PLUMP_REFUSED', message: `job ${job.id} generation 7 was already discarded` };
  await t.throwsAsync(door.reserve(ref, { ...want, token: job.token }), gone);
  await t.throwsAsync(door.start(ref, jobSpec(), job.token), gone);
  await t.throwsAsync(door.restore(ref, jobSpec(), job.token, record), gone);
  await t.throwsAsync(door.go(ref), gone);
  t.true(room.member('n2').gate.gone(ref));
  await untouched();
});

test('malformed requests get a protocol error, and later requests are still served', async (t) => {
  const { port, ask, untouched } = await victim(t);
  const bodies = [
    '',
    'null',
    '7',
    '"x"',
    '{}',
    '[]',
    '[null]',
    '[[]]',
    '[{"__proto__":{"home":"::1"}}]',
    '[{"home":"::1","id":"0badcafe","generation":1,"more":1}]',
    '[{"home":"::1","id":"../../etc","generation":1},1,2,3,4]',
    '[{"home":"::1","id":"0badcafe","generation":1e999},9]',
    '{"length":3}',
    '\u0000',
    '['.repeat(200_000),
    `${'{"a":'.repeat(100_000)}1${'}'.repeat(100_000)}`,
  ];
  for (const name of [...Object.keys(HOST_CALLS), ...Object.keys(HOME_CALLS), 'load'])
    for (const body of bodies) {
      if (body === '[]' && (name === 'list' || name === 'load')) continue;
      t.is((await ask(name, body)).code, 'PLUMP_PROTOCOL', `${name} ${body.slice(0, 40)}`);
    }
  for (const name of ['constructor', '__proto__', 'toString', 'images'])
    t.is((await ask(name, '[]')).code, 'PLUMP_PROTOCOL', name);
  for (const line of ['\n', 'list []\n', '1  []\n', 'POST /v1/list HTTP/1.1\r\n']) {
    const socket = opened(port);
    socket.write(line);
    await closed(socket);
  }
  t.deepEqual((await ask('load', '[]')).value, { runnable: 1, cpus: 2, freeBytes: 3 });
  await untouched();
});

test('an endless request is cut off, and excess connections are refused', async (t) => {
  const { port, ask, untouched } = await victim(t);
  const endless = opened(port);
  endless.write('1 list ');
  const piece = Buffer.alloc(2 ** 20, 32);
  const more = () => {
    while (!endless.destroyed && endless.write(piece));
  };
  endless.on('drain', more);
  more();
  await closed(endless);
  const many = Array.from({ length: 200 }, () => opened(port));
  await Promise.any(many.map(closed));
  t.true(many.filter((item) => !item.closed).length >= 100);
  for (const item of many) item.destroy();
  await Promise.all(many.map(closed));
  t.deepEqual((await ask('list', '[]')).value, []);
  await untouched();
});

function opened(port: number): Socket {
  return connect(port, '::1')
    .on('error', () => {})
    .resume();
}

function closed(socket: Socket): Promise<void> {
  return new Promise((resolve) => (socket.closed ? resolve() : void socket.once('close', () => resolve())));
}

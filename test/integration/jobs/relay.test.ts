// Tests how the real relay routes and authenticates a deputy's connection to the shim of its job.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { buffer } from 'node:stream/consumers';
import { nativePrograms } from '../../helpers/system/member-programs.ts';
import { SANITIZER_KB } from '../../helpers/system/sanitizer-settings.ts';

const programs = await nativePrograms();
const directory = mkdtempSync(path.join(tmpdir(), 'plumpos-relay-'));
const ID = '00c0ffee';
const TOKEN = 'a'.repeat(32);
const DEPUTY = 'b'.repeat(32);
chmodSync(directory, 0o755);
const pause = (ms: number) => new Promise((done) => setTimeout(done, ms));

const closed = (socket: Socket) => new Promise((done) => socket.once('close', done));

/** Two members' relays on one overlay, which is simulated by a network namespace with both addresses. */
const members = ['fd00::1', 'fd00::2'].map((address, i) => ({ address, run: path.join(directory, `member${i + 1}`) }));
const [home, host] = members as [(typeof members)[0], (typeof members)[0]];
const relayPids: unknown[] = [];
const stop: (() => unknown)[] = [];

test.before(async () => {
  const netns = path.join(directory, 'overlay');
  writeFileSync(netns, '');
  const setUp = 'ip link set lo up; for a in fd00::1 fd00::2 fd00::3; do ip addr add $a/64 dev lo nodad; done';
  execFileSync('unshare', [`--net=${netns}`, 'sh', '-ec', setUp]);
  stop.push(() => execFileSync('/bin/umount', [netns]));
  mkdirSync('/run/plumpos', { recursive: true });
  for (const { address, run } of members) {
    mkdirSync(path.join(run, 'relay'), { recursive: true });
    writeFileSync(path.join(run, 'relay/listen'), `${address} 51822 ${netns}\n`);
    const enter = 'mount --bind "$0" /run/plumpos && exec "$1"';
    const relay = spawn('unshare', ['--mount', 'sh', '-c', enter, run, path.join(programs, 'relay')], {
      stdio: 'inherit',
    });
    relayPids.push(relay.pid);
    stop.push(() => relay.kill('SIGKILL'));
  }
  for (const { run } of members) while (!existsSync(path.join(run, 'relay.sock'))) await pause(10);
  const echo = createServer((socket) => socket.on('error', () => {}).pipe(socket)).listen(path.join(directory, 'shim'));
  await once(echo, 'listening');
  stop.push(() => echo.close());
});

test.after.always(() => {
  for (const cleanup of stop.toReversed()) cleanup();
  rmSync(directory, { recursive: true });
});

const write = (member: typeof home, name: string, line: string) =>
  writeFileSync(path.join(member.run, 'relay', `${name}-${ID}`), `${line}\n`);

/** Sends a request line and `more` as a deputy, and returns everything received until the connection closes. */
async function request(line: string, more: Buffer = Buffer.alloc(0)): Promise<Buffer> {
  const socket = connect(path.join(home.run, 'relay.sock'));
  socket.write(Buffer.concat([Buffer.from(line), more]));
  let got = Buffer.alloc(0);
  socket.on('data', (piece: Buffer) => {
    got = Buffer.concat([got, piece]);
    if (got.length >= more.length + 2) socket.end();
  });
  socket.on('error', () => {});
  await closed(socket);
  return got;
}

test.serial('the relay connects a deputy to a local shim, or tells it to retry or that the job is over', async (t) => {
  write(home, 'out', `0 ${DEPUTY} local ${directory}/shim`);
  t.is(`${await request(`${ID} ${DEPUTY}\n`, Buffer.from('hello'))}`, '+\nhello');
  write(home, 'out', `0 ${DEPUTY} local ${directory}/no-such-socket`);
  t.is(`${await request(`${ID} ${DEPUTY}\n`)}`, 'w\n');
  write(home, 'out', `0 ${DEPUTY} over 125 n2 is lost`);
  t.is(`${await request(`${ID} ${DEPUTY}\n`)}`, '-125 n2 is lost\n');
  t.regex(`${await request(`${ID} ${TOKEN}\n`)}`, /^-125 /, 'another token');
  t.regex(`${await request(`11 ${DEPUTY}\n`)}`, /^-125 /, 'another job');
  t.regex(`${await request(`../x ${DEPUTY}\n`)}`, /^-125 /, 'an invalid job ID');
});

test.serial('the relay holds one waiting connection per job, and connects it when the job has a host', async (t) => {
  write(home, 'out', `0 ${DEPUTY} wait`);
  const waiting = [1, 2].map(() => request(`${ID} ${DEPUTY}\n`, Buffer.from('hello')));
  t.is(`${await Promise.race(waiting)}`, '', 'the older connection is dropped');
  write(home, 'out', `0 ${DEPUTY} peer ${host.address} 3 ${TOKEN}`);
  write(host, 'in', `${home.address} 3 ${TOKEN} ${directory}/shim`);
  const control = connect(path.join(home.run, 'relay.ctl'));
  control.write(`close ${ID}\n`);
  t.is(`${await buffer(control)}`, 'ok\n');
  t.is((await Promise.all(waiting)).join(''), '+\nhello');
  rmSync(path.join(host.run, 'relay', `in-${ID}`));
});

test.serial('an idle control connection from the agent does not block jobs', async (t) => {
  write(home, 'out', `0 ${DEPUTY} local ${directory}/shim`);
  const busy = connect(path.join(home.run, 'relay.ctl'));
  await once(busy, 'connect');
  await pause(200);
  t.is(`${await request(`${ID} ${DEPUTY}\n`, Buffer.from('hello'))}`, '+\nhello');
  busy.write('close 00000000\n');
  t.is(`${await buffer(busy)}`, 'ok\n');
});

test.serial('another user cannot reach a job, even with its token', async (t) => {
  write(home, 'out', `4242 ${DEPUTY} local ${directory}/shim`);
  const script = `$s = IO::Socket::UNIX->new(Peer => "${home.run}/relay.sock"); print $s "${ID} ${DEPUTY}\\n"; print scalar <$s>`;
  const as = (uid: number) => {
    return execFileSync(
      'setpriv',
      [`--reuid=${uid}`, '--clear-groups', '/usr/bin/perl', '-MIO::Socket::UNIX', '-e', script],
      { encoding: 'utf8' },
    );
  };
  t.is(as(4242), '+\n');
  t.regex(as(4243), /^-125 /);
});

test.serial('a remote job is reachable only with the right home, generation and token', async (t) => {
  write(home, 'out', `0 ${DEPUTY} peer ${host.address} 3 ${TOKEN}`);
  t.is(`${await request(`${ID} ${DEPUTY}\n`)}`, 'w\n', 'the host does not know it yet');
  write(host, 'in', `${home.address} 3 ${TOKEN} ${directory}/shim`);
  const bytes = Buffer.alloc(8 << 20, 'some bytes ');
  const got = await request(`${ID} ${DEPUTY}\n`, bytes);
  t.true(got.equals(Buffer.concat([Buffer.from('+\n'), bytes])));
  for (const wrong of [`fd00::3 3 ${TOKEN}`, `${home.address} 4 ${TOKEN}`, `${home.address} 3 ${DEPUTY}`]) {
    write(host, 'in', `${wrong} ${directory}/shim`);
    t.is(`${await request(`${ID} ${DEPUTY}\n`)}`, 'w\n', wrong);
  }
  write(home, 'out', `0 ${DEPUTY} peer fd00::9 3 ${TOKEN}`);
  t.is(`${await request(`${ID} ${DEPUTY}\n`)}`, 'w\n', 'the host is unreachable');
});

test.serial('a stalled reader blocks the writer, and a close command ends all connections of a job', async (t) => {
  write(home, 'out', `0 ${DEPUTY} peer ${host.address} 3 ${TOKEN}`);
  const deaf: Server = createServer((socket) => socket.on('error', () => {}).pause()).listen(
    path.join(directory, 'deaf'),
  );
  await once(deaf, 'listening');
  stop.push(() => deaf.close());
  write(host, 'in', `${home.address} 3 ${TOKEN} ${directory}/deaf`);
  const socket = connect(path.join(home.run, 'relay.sock'));
  socket.on('error', () => {});
  socket.write(`${ID} ${DEPUTY}\n`);
  await once(socket, 'data');
  socket.write(Buffer.alloc(64 << 20));
  await pause(500);
  t.true(socket.writableLength > 32 << 20, 'most of the data is still buffered in the writer');
  const over = closed(socket);
  const control = connect(path.join(home.run, 'relay.ctl'));
  control.write(`close ${ID}\n`);
  t.is(`${await buffer(control)}`, 'ok\n');
  await over;
  const sizes = relayPids.map((pid) =>
    Number(/^VmRSS:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]),
  );
  t.true(Math.max(...sizes) < 1024 + SANITIZER_KB, `${sizes}`);
});

/** The local ports of home's connections to the host's relay. */
function heldPorts(): string[] {
  const ss = ['ss', '-Htn', 'state', 'established', 'dport', '=', ':51822'];
  const lines = execFileSync('nsenter', [`--net=${directory}/overlay`, ...ss], { encoding: 'utf8' });
  return [...lines.matchAll(/fd00::1\]:(\d+)/g)].map(([, port = '']) => port).toSorted();
}

test.serial('jobs use one connection in turn, and none gets bytes that were meant for another', async (t) => {
  const flood = createServer((socket) => socket.on('error', () => {}).end(Buffer.alloc(4 << 20, 'old ')));
  await once(flood.listen(path.join(directory, 'flood')), 'listening');
  stop.push(() => flood.close());
  write(home, 'out', `0 ${DEPUTY} peer ${host.address} 3 ${TOKEN}`);
  const echo = async (text: string) => {
    write(host, 'in', `${home.address} 3 ${TOKEN} ${directory}/shim`);
    t.is(`${await request(`${ID} ${DEPUTY}\n`, Buffer.from(text))}`, `+\n${text}`);
    await pause(100);
  };
  await echo('first');
  const ports = heldPorts();
  await echo('second');
  t.not(ports.length, 0);
  t.deepEqual(heldPorts(), ports);
  for (let round = 0; round < 20; round++) {
    write(host, 'in', `${home.address} 3 ${TOKEN} ${directory}/flood`);
    const impatient = connect(path.join(home.run, 'relay.sock')).on('error', () => {});
    impatient.write(`${ID} ${DEPUTY}\n`);
    await once(impatient, 'data');
    impatient.end(Buffer.alloc(round << 14, 'old ')).destroy();
    await echo(`round ${round}`);
  }
  write(host, 'in', `${home.address} 4 ${TOKEN} ${directory}/shim`);
  t.is(`${await request(`${ID} ${DEPUTY}\n`)}`, 'w\n', 'each job on a held connection needs its own token');
});

// Tests that a job in its own network reaches its user's local services at home, and no others.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import test from 'ava';
import { openNamespace, removeNamespace } from '#runtime/system/linux/net/netns.ts';
import { JobRig } from '../../helpers/jobs/job-room.ts';

const USER = 1235;
const OTHER_USER = 1236;

let rig: JobRig;
const file = (name: string) => path.join(rig.folder, 'work', name);

// Set up in a hook, so that a run that matches no test of this file does not pay for it.
test.before(async () => {
  rig = await JobRig.open({ sanitized: true });
  mkdirSync(file('.'));
  chmodSync(file('.'), 0o777);
  const network = path.join(rig.folder, 'net/job');
  using inside = openNamespace(network);
  inside.run(() => execFileSync('ip', ['link', 'set', 'lo', 'up']));
  rig.records = [`netns=${network}`];
});
test.after.always(async () => {
  removeNamespace(path.join(rig.folder, 'net/job'));
  await rig[Symbol.asyncDispose]();
});

/** Starts an echo server that listens as this user, and returns its port and its process. */
async function echoServer(uid: number, at: object = { port: 0, host: '127.0.0.1' }) {
  const source = `
    process.setuid(${uid});
    const server = require('net').createServer({ allowHalfOpen: true }, (c) => c.on('error', () => {}).pipe(c));
    server.listen(${JSON.stringify(at)}, () => console.log(server.address().port));`;
  const server: ChildProcess = spawn(process.execPath, ['-e', source], { stdio: ['ignore', 'pipe', 'inherit'] });
  rig.killOnDispose(server);
  const [line] = (await once(server.stdout as NonNullable<ChildProcess['stdout']>, 'data')) as [Buffer];
  return { port: Number(`${line}`), server };
}

async function job(options: string, script: string): Promise<string> {
  writeFileSync(file('script'), script);
  const { stdout } = await rig.sh(`plumpos run ${options} bash script`, { uid: USER, cwd: file('.') });
  return `${stdout}`;
}

const greet = (port: number | string) =>
  `{ exec 3<>/dev/tcp/127.0.0.1/${port} && echo hello >&3 && head -1 <&3; } || echo refused\n`;

test.serial("a job reaches its user's ports, and another user's only with --forward", async (t) => {
  const [own, foreign] = [await echoServer(USER), await echoServer(OTHER_USER)];
  t.is(await job('', greet(own.port) + greet(foreign.port)), 'hello\nrefused\n');
  t.is(await job(`--forward ${foreign.port}`, greet(foreign.port)), 'hello\n');
});

test.serial('a service that starts after the job becomes reachable', async (t) => {
  const { port, server } = await echoServer(USER);
  server.kill('SIGKILL');
  await once(server, 'exit');
  const running = job('', `touch runs; until (: <>/dev/tcp/127.0.0.1/${port}); do sleep 0.1; done; ${greet(port)}`);
  await rig.sh(`until [ -e ${file('runs')} ]; do sleep 0.05; done`);
  await echoServer(USER, { port, host: '127.0.0.1' });
  t.is(await running, 'hello\n');
});

test.serial('a port that another user takes over is not reachable, even if the job still listens on it', async (t) => {
  const { port, server } = await echoServer(USER);
  const running = job('', `touch ready; until [ -e taken ]; do sleep 0.02; done; ${greet(port)}`);
  await rig.sh(`until [ -e ${file('ready')} ]; do sleep 0.02; done`);
  server.kill('SIGKILL');
  await once(server, 'exit');
  await echoServer(OTHER_USER, { port, host: '127.0.0.1' });
  writeFileSync(file('taken'), '');
  t.is(await running, 'refused\n');
});

test.serial('data arrives intact while the job stream keeps breaking and another connection is stalled', async (t) => {
  const { port } = await echoServer(USER);
  const data = randomBytes(20 * 2 ** 20);
  writeFileSync(file('data'), data);
  const before = rig.jobs.length;
  const running = job(
    '',
    `exec 3<>/dev/tcp/127.0.0.1/${port} 4<>/dev/tcp/127.0.0.1/${port}
    cat /dev/zero >&4 & stalled=$!
    cat data >&3 & head -c ${data.length} <&3 | sha256sum
    kill $stalled; wait`,
  );
  const done = running.then(() => true);
  for (let breaks = 0; breaks < 10 && !(await Promise.race([done, wait(100)])); breaks++)
    if (rig.jobs.length > before) await rig.quiet(rig.jobs.at(-1) ?? '').catch(() => {});
  t.is(await running, `${createHash('sha256').update(data).digest('hex')}  -\n`);
});

test.serial('a job ends although it leaves a connection on which both sides wait for the other to read', async (t) => {
  const { port } = await echoServer(USER);
  const program = `import socket
connection = socket.create_connection(('127.0.0.1', ${port}), timeout=2)
try:
    while True:
        connection.send(bytes(65536))
except TimeoutError:
    print('stalled')`;
  t.is(await job('', `python3 -c "${program}"`), 'stalled\n');
});

test.serial('connections can be opened one after another without limit', async (t) => {
  const { port } = await echoServer(USER);
  const script = `for i in {1..300}; do exec 3<>/dev/tcp/127.0.0.1/${port}; echo $i >&3; read n <&3; done; echo $n`;
  t.is(await job('', script), '300\n');
});

test.serial('ASan and UBSan reported no errors', (t) => {
  t.deepEqual(rig.found, []);
});

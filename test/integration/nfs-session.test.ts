// Tests the shim's session process and the clones that jobs get of its mounts. tmpfs stands in for NFS.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import type { Duplex } from 'node:stream';
import test, { type ExecutionContext } from 'ava';
import { nativePrograms } from '../helpers/member-programs.ts';

const shim = path.join(await nativePrograms(), 'shim');
const USER = ['uid=1234', 'gid=1234', 'group=7'];
const input = (...records: string[]) => records.map((record) => `${record}\0`).join('');

/** Runs a script in CRIU's sandbox, where the session's first mount is at `root`/m. */
function withClone(root: string, namespace: string, script: string): string {
  const records = input(`root=${root}`, `mount=clone\t/0\t/m\tnosuid,nodev\t${namespace}`);
  return execFileSync(shim, ['criu', '--', 'sh', '-c', script], { input: records, encoding: 'utf8', stdio: 'pipe' });
}

/** Starts a session of user 1234 with one mount, and creates a directory for a job's root. */
async function openSession(t: ExecutionContext) {
  const root = mkdtempSync('/var/tmp/plumpos-session-');
  t.teardown(() => rmSync(root, { recursive: true }));
  mkdirSync(`${root}/m`);
  const session = spawn(shim, ['session'], { stdio: ['pipe', 'pipe', 'inherit', 'pipe'] });
  t.teardown(() => session.kill('SIGKILL'));
  session.stdin?.end(input(...USER, 'mount=tmpfs\thome\t/0\tnosuid,nodev\tsize=1m'));
  t.is(String(await once(session.stdout!, 'data')), `mounted ${session.pid}\n`);
  return { root, session };
}

test('jobs share the mounts of a session, which holds nothing else and ends with the agent', async (t) => {
  const { root, session } = await openSession(t);
  const held = readFileSync(`/proc/${session.pid}/mounts`, 'utf8').trim().split('\n');
  t.deepEqual(
    held.map((line) => line.split(' ')[1]),
    ['/', '/0', '/proc'],
  );
  writeFileSync(`/proc/${session.pid}/root/0/note`, 'warm');
  const namespace = `/proc/${session.pid}/ns/mnt`;
  const seen = withClone(root, namespace, `cat ${root}/m/note; grep ' ${root}/m ' /proc/self/mounts`);
  t.regex(seen, /^warmtmpfs \S+ tmpfs rw,nosuid,nodev/);
  const channel = session.stdio[3] as Duplex;
  channel.write('-/no/such/cgroup\n');
  t.is(String(await once(channel, 'data')), 'y');
  channel.destroy();
  t.deepEqual(await once(session, 'close'), [0, null]);
  t.throws(() => withClone(root, namespace, 'true'), { message: /failed clone/ });
});

test("a session launches jobs as children of a process with the user's file credentials, and they outlive it", async (t) => {
  const { root, session } = await openSession(t);
  mkdirSync(`${root}/dev/.plumpos`, { recursive: true });
  execFileSync('mknod', ['-m', '666', `${root}/dev/null`, 'c', '1', '3']);
  const mounts = [
    'tree\t/\t/\tnosuid\t',
    'detach\t\t/proc\t\t',
    'proc\tproc\t/proc\t\t',
    `bind\t${root}/dev\t/dev\tnosuid\t`,
  ].map((mount) => `mount=${mount}`);
  const job = [`root=${root}/m`, 'socket=/dev/.plumpos/shim', 'pid=2', 'arg=sleep', 'arg=100'];
  const answer = await text(connect(`/proc/${session.pid}/root/launch`).end(input(...USER, ...mounts, ...job)));
  t.regex(answer, /^started \d+\n$/);
  const init = Number(answer.split(' ')[1]);
  t.teardown(() => process.kill(init, 'SIGKILL'));
  const field = (pid: unknown, name: string) =>
    new RegExp(`^${name}:\\s+(.*)`, 'm').exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1];
  t.is(field(field(init, 'PPid'), 'Uid'), '0\t0\t0\t1234');
  session.stdio[3]?.destroy();
  await once(session, 'close');
  t.is(field(init, 'Uid'), '1234\t1234\t1234\t1234');
});

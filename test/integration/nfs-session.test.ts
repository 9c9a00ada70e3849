// Tests the shim's session process and the clones that jobs get of its mounts. tmpfs stands in for NFS.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Duplex } from 'node:stream';
import test from 'ava';
import { nativePrograms } from '../helpers/member-programs.ts';

const shim = path.join(await nativePrograms(), 'shim');
const input = (...records: string[]) => records.map((record) => `${record}\0`).join('');

/** Runs a script in CRIU's sandbox, where the session's first mount is at `root`/m. */
function withClone(root: string, namespace: string, script: string): string {
  const records = input(`root=${root}`, `mount=clone\t/0\t/m\tnosuid,nodev\t${namespace}`);
  return execFileSync(shim, ['criu', '--', 'sh', '-c', script], { input: records, encoding: 'utf8', stdio: 'pipe' });
}

test('jobs share the mounts of a session, which holds nothing else and ends with the agent', async (t) => {
  const root = mkdtempSync('/run/plumpos-session-');
  t.teardown(() => rmSync(root, { recursive: true }));
  mkdirSync(`${root}/m`);
  const session = spawn(shim, ['session'], { stdio: ['pipe', 'pipe', 'inherit', 'pipe'] });
  t.teardown(() => session.kill('SIGKILL'));
  session.stdin?.end(input('mount=tmpfs\thome\t/0\tnosuid,nodev\tsize=1m'));
  t.is(String(await once(session.stdout!, 'data')), `mounted ${session.pid}\n`);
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
  t.deepEqual(await once(session, 'exit'), [0, null]);
  t.throws(() => withClone(root, namespace, 'true'), { message: /failed clone/ });
});

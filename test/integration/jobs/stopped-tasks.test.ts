// Tests the shim's commands for stopped tasks (TCP repair mode) and the sandbox in which it runs CRIU.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { nativePrograms } from '../../helpers/system/member-programs.ts';

const shim = path.join(await nativePrograms(), 'shim');
const directory = mkdtempSync(path.join(tmpdir(), 'plumpos-tasks-'));
test.after.always(() => rmSync(directory, { recursive: true }));

/** Runs `shim` and returns its output and exit status. */
function run(args: readonly string[], input = ''): { lines: Record<string, unknown>[]; text: string; status: number } {
  try {
    const text = execFileSync(shim, args, { input, encoding: 'utf8' });
    return { lines: parse(text), text, status: 0 };
  } catch (error) {
    const { stdout, status } = error as { stdout: string; status: number };
    return { lines: parse(stdout), text: stdout, status };
  }
}

function parse(text: string): Record<string, unknown>[] {
  return text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as Record<string, unknown>);
}

test.serial('a TCP connection that was left in repair mode is resumed', async (t) => {
  const server =
    'use IO::Socket::INET; $l = IO::Socket::INET->new(Listen => 1, LocalAddr => "127.0.0.1") or die; print $l->sockport, "\\n"; $c = $l->accept;';
  const repair =
    '<STDIN>; setsockopt($c, 6, 19, pack("i", 1)) or die $!; print "repair\\n"; <STDIN>; print $c "hello\\n"; $c->flush; <STDIN>;';
  const holder = spawn('/usr/bin/perl', ['-e', `$| = 1; ${server}${repair}`]);
  const output = holder.stdout?.setEncoding('utf8') as NodeJS.ReadableStream;
  const [port] = (await once(output, 'data')) as [string];
  const peer = spawn('/usr/bin/perl', [
    '-MIO::Socket::INET',
    '-e',
    `$| = 1; $s = IO::Socket::INET->new("127.0.0.1:${port.trim()}"); print scalar <$s>`,
  ]);
  holder.stdin?.write('\n');
  await once(output, 'data');
  process.kill(holder.pid ?? 0, 'SIGSTOP');
  const { lines, status } = run(['unrepair', `${holder.pid}`]);
  t.deepEqual([status, lines.map((entry) => entry['unrepaired'])], [0, [true]]);
  process.kill(holder.pid ?? 0, 'SIGCONT');
  holder.stdin?.write('\n');
  t.is(`${(await once(peer.stdout, 'data'))[0]}`, 'hello\n');
  holder.kill('SIGKILL');
  peer.kill('SIGKILL');
});

test.serial('shim criu sets groups, private mounts and no_new_privs, and exposes only images and programs', (t) => {
  // Like a real guest, it must be outside /tmp, because the sandbox has a private /tmp.
  const root = mkdtempSync('/run/plumpos-seal-');
  t.teardown(() => rmSync(root, { recursive: true }));
  const records = [
    `root=${root}`,
    'group=7',
    'group=9',
    'mount=tmpfs\t\t/m\tnosuid,nodev\t',
    'netns=/proc/self/ns/net',
  ];
  const script = [
    "grep -E '^(Groups|NoNewPrivs):' /proc/self/status",
    `grep -c ' ${root}/m .*nosuid,nodev' /proc/self/mountinfo`,
    'readlink /proc/self/fd/9',
    `for at in /usr /sys ${directory} ${root} ${root}/img ${root}/m /tmp; do touch $at/made 2>/dev/null && echo "$at"; done`,
    'ls /run /etc | grep -vE "^(/|$|plumpos-seal-|criu.kdat$|ld.so.cache$)"',
    // Other processes must not be reachable, or their roots would expose this machine's files.
    `for one in /proc/[0-9]*; do test -e $one/root/etc/passwd && echo "$one"; done; :`,
  ];
  const around = `for one in img dev m; do mkdir -p ${root}/$one; mount -t tmpfs own ${root}/$one; done; exec "$@"`;
  const text = execFileSync(
    'unshare',
    ['-m', 'sh', '-ec', around, 'sh', shim, 'criu', '--', 'sh', '-c', script.join('\n')],
    {
      input: records.map((entry) => `${entry}\0`).join(''),
      encoding: 'utf8',
    },
  );
  const [groups, privileges, own, net, ...written] = text.trimEnd().split('\n');
  t.deepEqual([groups, privileges, own], ['Groups:\t7 9 ', 'NoNewPrivs:\t1', '1']);
  t.regex(net ?? '', /net/);
  t.deepEqual(written, [`${root}/img`, `${root}/m`, '/tmp']);
  t.notRegex(readFileSync('/proc/self/mountinfo', 'utf8'), new RegExp(root));
  t.false(existsSync('/tmp/made'));
});

// The workloads of `plumpos stress` must notice damage. Each test stops one, damages its state and continues it.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdtempSync, openSync, readdirSync, readFileSync } from 'node:fs';
import { rmSync, writeFileSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as wait } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { HomeRig } from '../../helpers/jobs/home-room.ts';
import { nativePrograms } from '../../helpers/system/member-programs.ts';

/** Starts a workload with directories below a temporary one, and waits for its first output. */
async function start(t: ExecutionContext, workload: string, ...args: string[]) {
  const cwd = mkdtempSync(path.join(tmpdir(), 'plumpos-load-'));
  const words = args.map((arg) => (/^\d+$/.test(arg) ? arg : path.join(cwd, arg)));
  const child = spawn(path.join(await nativePrograms(), 'stress-load'), [workload, '1', ...words]);
  t.teardown(() => {
    child.kill('SIGKILL');
    rmSync(cwd, { recursive: true });
  });
  const ended = Promise.all([once(child, 'close'), text(child.stderr)]).then(([[status], said]) => `${status} ${said}`);
  await once(child.stdout, 'data');
  child.stdout.resume();
  /** Repeats the damage until the workload ends, because it may hit data that is about to be replaced. */
  const damage = async (action: (pid: number) => void): Promise<string> => {
    const isStopped = () => /^State:\s+T/m.test(readFileSync(`/proc/${child.pid}/status`, 'utf8'));
    for (let i = 0; i < 200 && child.exitCode === null; i++) {
      child.kill('SIGSTOP');
      while (child.exitCode === null && !isStopped()) await wait(5);
      if (child.exitCode === null) action(child.pid ?? 0);
      child.kill('SIGCONT');
      await Promise.race([ended, wait(100)]);
    }
    child.stdin.end();
    return await ended;
  };
  return { cwd, child, ended, damage };
}

function overwrite(file: string, bytes: Buffer, position: number): void {
  const fd = openSync(file, 'r+');
  writeSync(fd, bytes, 0, bytes.length, position);
  closeSync(fd);
}

test.serial('the memory workload notices one changed word', async (t) => {
  const { damage } = await start(t, 'memory', '4');
  const said = await damage((pid) => {
    const [, address] = /^(7[\da-f]+)-\S+ rw-p 0+ 00:00 0 *$/m.exec(readFileSync(`/proc/${pid}/maps`, 'utf8')) ?? [];
    if (address !== undefined) overwrite(`/proc/${pid}/mem`, Buffer.alloc(8), Number.parseInt(address, 16) + 4096);
  });
  t.regex(said, /^1 memory has 0{16} instead of [\da-f]{16} at byte 4096 of a block\n$/);
});

test.serial('the forks workload notices a child that was killed', async (t) => {
  const { damage } = await start(t, 'forks');
  const said = await damage((pid) => {
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [];
    for (const child of children) process.kill(Number(child), 'SIGKILL');
  });
  t.regex(said, /^1 (.*\n)*a child was killed by signal 9$/m);
});

test.serial('the calls workload notices data that appears in its pipe, and removes its files', async (t) => {
  const { cwd, damage } = await start(t, 'calls', 'home');
  const said = await damage(
    (pid) => existsSync(`/proc/${pid}/fd/4`) && writeFileSync(`/proc/${pid}/fd/4`, Buffer.alloc(8)),
  );
  t.regex(said, /^1 the data in a pipe is \d+ instead of \d+\n$/);
  t.deepEqual(readdirSync(cwd), []);
});

test.serial('the files workload names the copy that is wrong', async (t) => {
  const { cwd, damage } = await start(t, 'files', 'home', 'a', 'b');
  const copy = path.join(cwd, 'b/data');
  const said = await damage(() => existsSync(copy) && overwrite(copy, Buffer.alloc(8), 16));
  t.regex(said, /^1 \S+\/b\/data has 0{16} instead of [\da-f]{16} at byte 16 of a block\n$/);
  t.deepEqual(readdirSync(cwd), []);
});

test.serial('a workload whose reader is gone ends and removes its files', async (t) => {
  const { cwd, child, ended } = await start(t, 'files', 'home', 'a', 'b');
  child.stdout.destroy();
  t.regex(await ended, /^1 write to stdout: /);
  t.deepEqual(readdirSync(cwd), []);
});

test.serial('as a job, a workload runs until the input of its deputy is closed', async (t) => {
  await using rig = await HomeRig.open();
  const deputy = rig.start('exec plumpos run --no-tty /usr/lib/plumpos/stress-load calls 1 "$PWD/calls"');
  let output = '';
  deputy.stdout?.on('data', (chunk: Buffer) => {
    output += chunk.toString();
    if (/^3 /m.test(output)) deputy.stdin?.end();
  });
  t.deepEqual(await once(deputy, 'close'), [0, null]);
  t.regex(output, /^start \d+\n(\d+ \d+ \d+\n){3,}end \d+\n$/);
});

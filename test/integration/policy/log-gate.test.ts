// Runs the log gate with real fanotify and a stand-in for the deputy, so that the part `sanitizers` can repeat it.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Readable } from 'node:stream';
import test, { type ExecutionContext } from 'ava';
import { execa } from 'execa';
import { nativePrograms } from '../../helpers/system/member-programs.ts';

/** Its stdout is the log. It passes the gate's tickets to stderr, and the answers from stdin. */
const DEPUTY = "process.stdin.pipe(require('node:net').connect(process.argv[1])).pipe(process.stderr)";

/** Starts a gate with its own /run, and a deputy whose log it watches. */
async function start(t: ExecutionContext) {
  const run = mkdtempSync(path.join(tmpdir(), 'plumpos-gate-'));
  const log = path.join(run, 'log');
  mkdirSync(path.join(run, 'plumpos'));
  const script = 'mount --bind "$1" /run && exec "$2/log-gate" 0 0 sh -c "echo ready; exec cat"';
  const supervisor = spawn('unshare', ['-m', 'sh', '-c', script, 'sh', run, await nativePrograms()]);
  t.teardown(() => {
    supervisor.kill();
    rmSync(run, { recursive: true });
  });
  await once(supervisor.stdout, 'data');
  const socket = path.join(run, 'plumpos/log-gate-0.sock');
  const deputy = spawn(process.execPath, ['-e', DEPUTY, socket], { stdio: ['pipe', openSync(log, 'a'), 'pipe'] });
  t.teardown(() => void deputy.kill());
  const nextTicket = async () => (await once(deputy.stderr as Readable, 'data'))[0] as Buffer;
  await nextTicket();
  const readAsJob = async () => (await execa('sh', ['-c', 'printf homefs >/proc/$$/comm; exec cat <"$0"', log])).stdout;
  return { log, deputy, nextTicket, readAsJob };
}

test.serial("a job's open of its log waits until the deputy has answered or is gone", async (t) => {
  const { log, deputy, nextTicket, readAsJob } = await start(t);
  const first = readAsJob();
  const ticket = await nextTicket();
  appendFileSync(log, 'a');
  deputy.stdin?.write(ticket);
  t.is(await first, 'a');
  const second = readAsJob();
  await nextTicket();
  appendFileSync(log, 'b');
  deputy.kill();
  t.is(await second, 'ab');
});

test.serial('a silent deputy does not keep a job from its log', async (t) => {
  const { log, readAsJob } = await start(t);
  appendFileSync(log, 'a');
  t.is(await readAsJob(), 'a');
});

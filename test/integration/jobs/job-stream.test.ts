// Tests how the deputy, relay and shim start a program and stream its I/O. They are built with ASan and UBSan.

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import test from 'ava';
import {
  CHANNELS,
  encodeHello,
  encodeJobFrame,
  type JobFrame,
  JobFrameReader,
  readOffsets,
} from '#runtime/jobs/job/wire/frame.ts';
import { JobRig } from '../../helpers/jobs/job-room.ts';

// Set up in a hook, so that a run that matches no test of this file does not pay for it.
let rig: JobRig;
test.before(async () => {
  rig = await JobRig.open({ sanitized: true });
});
test.after.always(() => rig[Symbol.asyncDispose]());

const lastJob = () => rig.jobs.at(-1) ?? '';

test.serial('a program runs as if it had been started directly: stdin, output, errors, status', async (t) => {
  const { status, stdout, stderr } = await rig.sh("plumpos run sh -c 'cat; echo oops >&2; exit 7'", {
    input: 'hello\n',
  });
  t.deepEqual([status, `${stdout}`, stderr], [7, 'hello\n', 'plumpos run: started\noops\n']);
  t.is(rig.ended.get(lastJob()), 7 << 8);
});

test.serial('a job has the user, directory, limits, environment, PID and host name of a local program', async (t) => {
  const lines = [
    'id -u; id -g; pwd; umask; ulimit -n; ulimit -Hn; nice; echo "$WORD|$PLUMPOS_DEPUTY"; hostname; echo $$',
    'grep -E "^(NoNewPrivs|CapBnd|CapEff)" /proc/self/status',
    'trap',
  ];
  const before = 'ulimit -Sn 77; umask 27; cd /usr/share; export WORD="two words"';
  const { stdout, stderr, status } = await rig.sh(
    `${before}; exec nice -n 3 plumpos run --on n2 -- sh -c '${lines.join('; ')}'`,
    { uid: 1234 },
  );
  t.is(status, 0, stderr);
  const [uid, gid, cwd, umask, files, hardLimit, nice, word, host, pid, ...rights] = `${stdout}`.trimEnd().split('\n');
  t.deepEqual(
    [uid, gid, cwd, umask, files, nice, word, host],
    ['1234', '1234', '/usr/share', '0027', '77', `${os.getPriority() + 3}`, 'two words|', 'somewhere'],
  );
  t.true(Number(hardLimit) >= 77);
  t.deepEqual(rights, ['CapEff:\t0000000000000000', 'CapBnd:\t0000000000000000', 'NoNewPrivs:\t1']);
  const request = rig.requests.findLast((item) => item.get('verb')?.[0] === 'run');
  t.deepEqual(request?.get('on'), ['n2']);
  t.true(Number(pid) > 1);
});

test.serial(
  'the exit status is 127 for a missing program, 126 for a non-executable one, and reflects a signal',
  async (t) => {
    const plain = path.join(rig.folder, 'plain');
    writeFileSync(plain, 'no program\n');
    const missing = await rig.sh('plumpos run no-such-program');
    t.deepEqual([missing.status, missing.stderr], [127, 'plumpos run: no-such-program: No such file or directory\n']);
    t.is((await rig.sh(`plumpos run ${plain}`)).status, 126);
    t.is((await rig.sh("plumpos run sh -c 'kill -9 $$'; echo $?")).stdout.toString(), '137\n');
    t.is((await rig.sh("exec plumpos run sh -c 'kill -TERM $$'")).status, 'SIGTERM');
  },
);

test.serial(
  'inside a job, plumpos run and plumpos sh start the program directly, as recursive make needs',
  async (t) => {
    const before = rig.jobs.length;
    const command =
      'plumpos sh -c \'echo $$; plumpos sh -c "hostname; exit 4"; echo $?; plumpos run no-such-program; echo $?\'';
    const { stdout } = await rig.sh(command);
    t.deepEqual(`${stdout}`.trim().split('\n').slice(1), ['somewhere', '4', '127']);
    t.is(rig.jobs.length, before + 1);
  },
);

/** A minimal deputy: a client of the shim's socket. */
class Client {
  readonly frames: JobFrame[] = [];
  readonly socket: Socket;
  readonly closed: Promise<unknown>;
  readonly #reader = new JobFrameReader();

  constructor(socket: string) {
    this.socket = connect(socket);
    this.closed = once(this.socket, 'close');
    this.socket
      .on('error', () => {})
      .on('data', (piece: Buffer) => {
        this.frames.push(...this.#reader.feed(piece));
        this.socket.emit('frame');
      });
  }

  /** Waits for the first frame that matches. */
  async frame(fits: (frame: JobFrame) => boolean): Promise<JobFrame> {
    for (;;) {
      const found = this.frames.find(fits);
      if (found) return found;
      await once(this.socket, 'frame');
    }
  }

  say(...frame: Parameters<typeof encodeJobFrame>): void {
    this.socket.write(encodeJobFrame(...frame));
  }
}

test.serial('TypeScript and the shim agree on the frame format, also across a reconnect', async (t) => {
  const program = ['sh', '-c', 'read x; echo "got $x"; read y; echo "and $y" >&2; exit 3'];
  const records = ['pid=4711', 'uid=0', 'gid=0', 'fd=0:pipe', 'fd=1:pipe', 'fd=2:pipe', 'env=PATH=/usr/bin:/bin'];
  const { id, line } = await rig.launch([...records, ...program.map((word) => `arg=${word}`)]);
  t.regex(line, /^started \d+$/);

  const first = new Client(rig.shimSocket(id));
  first.socket.write(encodeHello([0, 0, 0]));
  t.deepEqual(readOffsets((await first.frame((item) => item.type === 'hello')).payload), [0, 0, 0]);
  first.say('data', { arg: CHANNELS.in, payload: Buffer.from('one\ntw') });
  t.is(`${(await first.frame((item) => item.type === 'data')).payload}`, 'got one\n');
  await rig.quiet(id);
  await first.closed;

  const second = new Client(rig.shimSocket(id));
  second.socket.write(encodeHello([4, 0, 0]));
  t.deepEqual(readOffsets((await second.frame((item) => item.type === 'hello')).payload), [6, 0, 0]);
  t.deepEqual(await second.frame((item) => item.type === 'data'), {
    type: 'data',
    arg: CHANNELS.out,
    offset: 4,
    payload: Buffer.from('one\n'),
  });
  second.say('data', { arg: CHANNELS.in, offset: 4, payload: Buffer.from('two\n') });
  const error = await second.frame((item) => item.type === 'data' && item.arg === CHANNELS.err);
  t.is(`${error.payload}`, 'and two\n');
  const exit = await second.frame((item) => item.type === 'exited');
  t.deepEqual([exit.offset, readOffsets(exit.payload.subarray(0, -16))], [3 << 8, [-1, -1, -1]]);
  t.true(exit.payload.readBigUInt64LE(32) > 0n, 'the resident size');
  second.say('bye');
  await second.closed;
});

test.serial('a connection that breaks just after the reader has closed can be reestablished', async (t) => {
  const records = ['pid=4712', 'uid=0', 'gid=0', 'fd=0:pipe', 'fd=1:pipe', 'fd=2:pipe', 'env=PATH=/usr/bin:/bin'];
  const { id } = await rig.launch([...records, 'arg=yes']);
  const first = new Client(rig.shimSocket(id));
  first.socket.write(encodeHello([0, 0, 0]));
  const { payload } = await first.frame((item) => item.type === 'data');
  // More data is in flight, and none of the received data has been acknowledged.
  first.socket.pause();
  await pause(200);
  first.say('closed', { arg: CHANNELS.out });
  await pause(200);
  first.socket.destroy();
  await first.closed;
  const second = new Client(rig.shimSocket(id));
  second.socket.write(encodeHello([payload.length, 0, 0]));
  t.is((await second.frame((item) => item.type === 'hello')).type, 'hello');
  t.is((await second.frame((item) => item.type === 'exited')).offset, 13, 'SIGPIPE');
  second.say('bye');
  await second.closed;
});

test.serial('ASan and UBSan reported no errors', (t) => {
  t.deepEqual(rig.found, []);
});

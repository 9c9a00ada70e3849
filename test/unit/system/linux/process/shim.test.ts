// Timeouts and aborts of a shim call.
import { setTimeout as wait } from 'node:timers/promises';
import test from 'ava';
import type { BulkSocket } from '#runtime/system/linux/net/bulk-socket.ts';
import { runShim, type ShimCall } from '#runtime/system/linux/process/shim.ts';

test('a shim call ends at its timeout even if a child keeps the output open', async (t) => {
  const begun = performance.now();
  const end = await runShim({ program: '/bin/sh', args: ['-c', 'sleep 20 & exec sleep 20'], timeoutMs: 200 });
  t.is(end.status, undefined);
  t.true(performance.now() - begun < 15_000);
});

test('a call whose shim is killed returns the output so far and does not wait for its children', async (t) => {
  const script = '(sleep 20; echo late) & echo words; kill -9 $$';
  const end = await runShim({ program: '/bin/sh', args: ['-c', script], timeoutMs: 60_000 });
  t.deepEqual(end, { status: undefined, out: 'words\n', err: '' });
});

test('an abort closes the channel of a dump and lets it exit, but kills a call without a channel', async (t) => {
  const aborted = (script: string, more: Partial<ShimCall> = {}) => {
    const stop = new AbortController();
    const call = { program: '/bin/sh', args: ['-c', script], timeoutMs: 60_000, ...more };
    return runShim({ ...call, signal: stop.signal, heard: () => stop.abort() });
  };
  const dump = await aborted('echo begun; cat <&3; echo put back; exit 1', { channel: () => {} });
  t.deepEqual(dump, { status: 1, out: 'begun\nput back\n', err: '' });
  t.is((await aborted('echo begun; exec sleep 20')).status, undefined);
});

test('a slow reader gets all bytes of the channel in order, and can answer', async (t) => {
  let received: Promise<Buffer> = Promise.resolve(Buffer.alloc(0));
  const expected = Array.from({ length: 1_000_000 }, (_, index) => `${index + 1}\n`).join('');
  const read = async (stream: BulkSocket) => {
    const copies: Buffer[] = [];
    for await (const chunk of stream.chunks()) {
      await wait(1);
      copies.push(Buffer.from(chunk));
      if (chunk.at(-1) === '.'.charCodeAt(0)) stream.write('thanks\n');
    }
    return Buffer.concat(copies);
  };
  const args = ['-c', 'seq 1000000 >&3; printf . >&3; head -n 1 <&3'];
  const end = await runShim({ program: '/bin/sh', args, timeoutMs: 60_000, channel: (s) => void (received = read(s)) });
  t.is(end.out, 'thanks\n');
  t.true(String(await received) === `${expected}.`);
});

// Tests the lock file that serialises access to the cache.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { lock } from '#builder/cache/lock.ts';

function lockFile(t: ExecutionContext): string {
  const directory = mkdtempSync(path.join(tmpdir(), 'plumpos-test-'));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  return path.join(directory, 'lock');
}

const soon = () => AbortSignal.timeout(10_000);

test('a stale lock is taken over, even if its PID has been reused', async (t) => {
  const file = lockFile(t);
  for (const stale of [`${process.pid} 1`, '1 1', '4194304 17', '4194304', '', 'nonsense']) {
    writeFileSync(file, stale);
    await using _held = await lock(file, { signal: soon() });
    t.regex(readFileSync(file, 'utf8'), new RegExp(`^${process.pid} \\d+$`), stale);
  }
});

test('a waiter reports the owner once and gets the lock after its release', async (t) => {
  const file = lockFile(t);
  const notices: string[] = [];
  const first = await lock(file);
  const waiting = lock(file, { signal: soon(), notice: (text) => void notices.push(text) });
  await t.throwsAsync(lock(file, { signal: AbortSignal.timeout(700) }));
  await first[Symbol.asyncDispose]();
  await (await waiting)[Symbol.asyncDispose]();
  t.deepEqual(notices, [`waiting for another plumpos (process ${process.pid}), which holds ${file}`]);
});

test('concurrent callers all get the lock, one at a time', async (t) => {
  const file = lockFile(t);
  let inside = 0;
  const contend = async () => {
    for (let turn = 0; turn < 20; turn++) {
      await using _held = await lock(file, { signal: soon() });
      t.is(++inside, 1);
      await new Promise((done) => setImmediate(done));
      inside--;
    }
  };
  await Promise.all([contend(), contend(), contend()]);
});

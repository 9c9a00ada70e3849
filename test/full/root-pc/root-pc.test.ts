// Checks the VM in which an unprivileged user runs the tests that need root.
import path from 'node:path';
import test from 'ava';
import { startAvaPc } from '#builder/lab/ava-in-pc.ts';

const root = path.resolve(import.meta.dirname, '../../..');
/** This test mounts a file system, so it needs root. */
const ROOT_TEST = 'test/integration/tools/remove-directory.test.ts';

test('an unprivileged user can run tests that need root in a VM', async (t) => {
  const { signal } = new AbortController();
  await using pc = await startAvaPc(root, { env: process.env, signal, notice: (text) => t.log(text) });
  const lines: string[] = [];
  const ava = pc.start(['--tap', '--fail-fast', '--timeout=10m', ROOT_TEST]);
  for await (const line of ava.lines) lines.push(line);
  const { status, stderr } = await ava.ended();
  t.is(status, 0, stderr);
  t.regex(lines.join('\n'), /^ok 1 - leaving deletes nothing/m);
});

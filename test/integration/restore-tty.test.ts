// Tests that restore-tty.so exports the functions that it must intercept in CRIU.

import path from 'node:path';
import test from 'ava';
import { openTools } from '#builder/host/open-tools.ts';
import { nativePrograms } from '../helpers/member-programs.ts';

test('restore-tty.so exports exactly the symbols by which CRIU calls the intercepted functions', async (t) => {
  const tools = await openTools('image', { env: process.env, notice: () => {} });
  const library = path.join(await nativePrograms(), 'restore-tty.so');
  const { stdout } = await tools.run('nm', ['-D', '--defined-only', library]);
  const names = stdout.split('\n').flatMap((line) => / T (\w+)$/.exec(line)?.[1] ?? []);
  t.deepEqual(names.toSorted(), ['execvp', 'ioctl', 'openat64', 'ptrace', 'socket']);
});

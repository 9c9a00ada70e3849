// Tests that restore-tty.so exports the functions that it must intercept in CRIU.

import path from 'node:path';
import test from 'ava';
import { nativePrograms } from '../../helpers/system/member-programs.ts';
import { testTools } from '../../helpers/common/test-tools.ts';

test('restore-tty.so exports exactly the symbols by which CRIU calls the intercepted functions', async (t) => {
  const tools = await testTools('image');
  const library = path.join(await nativePrograms(), 'restore-tty.so');
  const { stdout } = await tools.run('nm', ['-D', '--defined-only', library]);
  const names = stdout.split('\n').flatMap((line) => / T (\w+)$/.exec(line)?.[1] ?? []);
  t.deepEqual(names.toSorted(), ['execvp', 'getpid', 'ioctl', 'openat64', 'ptrace', 'socket']);
});

// A lab machine that ends by itself says why.
import { PassThrough } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import { ConsoleTail } from '#builder/lab/console-tail.ts';
import { crashReport } from '#builder/lab/room/crash-report.ts';
import type { VmExit } from '#builder/lab/types.ts';

const CLEAN_EXIT = { code: 0, signal: null, stderr: '' };

function reportAfter(output: string, exit: VmExit) {
  const serial = new PassThrough();
  const report = crashReport({ console: new ConsoleTail(serial, new PassThrough()), exited: setImmediate(exit) });
  serial.write(output);
  return report;
}

test('a kernel crash is reported from its first line, however long its dump is', async (t) => {
  const report = await reportAfter(`login:\nOops: int3\n${'register\n'.repeat(200)}Kernel panic\n`, CLEAN_EXIT);
  t.regex(report ?? '', /^its kernel crashed\n {2}Oops: int3\n {2}register/);
});

test('a crash of QEMU is reported with its message', async (t) => {
  const exit = { code: null, signal: 'SIGABRT', stderr: 'assertion failed\n' } as const;
  t.is(await reportAfter('', exit), 'QEMU ended with SIGABRT\nassertion failed');
});

test('an orderly shutdown is no crash', async (t) => {
  t.is(await reportAfter('reboot: Power down\n', CLEAN_EXIT), undefined);
});

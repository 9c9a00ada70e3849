// Checks which real processes automatic capture picks, with simulated loads and without capturing them.
import { spawn } from 'node:child_process';
import test from 'ava';
import { systemClock } from '#runtime/common/base/clock.ts';
import { AutoCapture } from '#runtime/policy/capture/auto-capture.ts';
import { until } from '../../helpers/policy/plain-process.ts';

test('of three busy processes, one is sent to each idle member, and a sleeping one is never picked', async (t) => {
  const start = (...argv: [string, ...string[]]) => spawn(argv[0], argv.slice(1), { stdio: 'ignore' });
  const sleeper = start('sleep', '1000');
  const loops = [1, 2, 3].map(() => start('nice', 'awk', 'BEGIN { for (;;) n++ }'));
  t.teardown(() => [sleeper, ...loops].forEach((child) => child.kill('SIGKILL')));
  const member = (overlay: string, work: number) => ({ overlay, work, cpus: 1, speed: 1000 });
  const sent: { readonly pid: number; readonly to: string | undefined }[] = [];
  using _auto = new AutoCapture({
    clock: systemClock(),
    loads: () => ({ here: member('home', 300), targets: [member('n1', 0), member('n2', 0)] }),
    isWanted: ({ pid }) => [sleeper, ...loops].some((child) => child.pid === pid),
    leaderOf: async (process) => process,
    // The migrations never finish, so the loads above stay true.
    send: ({ pid }, [to]) => (sent.push({ pid, to }), new Promise(() => {})),
  });
  await until('two processes were picked', () => sent.length >= 2);
  t.deepEqual(
    sent.map(({ to }) => to),
    ['n1', 'n2'],
  );
  t.is(loops.filter(({ pid }) => sent.some((one) => one.pid === pid)).length, 2);
});

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import test from 'ava';
import { systemClock } from '#runtime/base/clock.ts';
import { killStrayCriu } from '#runtime/criu/stray-criu.ts';

test('only the CRIU that uses the given image directory is killed', async (t) => {
  const program = (name: string, images: string) =>
    spawn('sh', ['-c', 'echo up; read x', 'dump', '-D', images], { argv0: name, stdio: 'pipe' });
  const [stray, other, reader] = [program('/opt/criu', '/i/a'), program('criu', '/i/b'), program('tar', '/i/a')];
  await Promise.all([stray, other, reader].map(({ stdout }) => once(stdout, 'data')));
  const ended = once(stray, 'exit');
  await killStrayCriu('/i/a', systemClock(), 100);
  t.deepEqual(await ended, [null, 'SIGKILL']);
  for (const survivor of [other, reader]) {
    survivor.stdin.end('\n');
    t.is((await once(survivor, 'exit'))[1], null);
  }
});

test('a CRIU that exits within the grace period is not killed', async (t) => {
  const criu = spawn('sh', ['-c', 'echo up; sleep 0.3; exit 1', 'dump', '-D', '/i/c'], { argv0: 'criu' });
  await once(criu.stdout, 'data');
  const ended = once(criu, 'exit');
  await killStrayCriu('/i/c', systemClock());
  t.deepEqual(await ended, [1, null]);
});

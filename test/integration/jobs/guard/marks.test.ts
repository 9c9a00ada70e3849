// The guard takes this machine's real CPU to lack x86-64-v3, and holds the programs that are marked with that level.
// ld.so still sees the real CPU, so the part cpu-guard has the libraries that it would refuse.
import test from 'ava';
import { guardCases } from '../../../helpers/jobs/guard-cases.ts';

const { bin, start, run } = await guardCases();
const NO_V3 = { isStrict: false, watched: ['x86-64-v3', 'x86-64-v4'] } as const;
const HOLD = { urgency: 'needed', reason: 'x86-64-v3', file: `${bin}/loader-v3` };

test.serial('a marked program is held again after a failed move, and runs once after a good one', async (t) => {
  await using job = await start('echo first; loader-v3; echo $?', NO_V3);
  t.deepEqual(await job.hold(), HOLD);
  await job.release();
  await job.resume(NO_V3);
  t.deepEqual(await job.hold(), HOLD);
  await job.release();
  t.is(job.adaptTo('haswell'), 'adapted');
  await job.resume();
  t.is(await job.output(), 'first\nfine\n0\n');
});

test.serial('a marked interpreter is held', async (t) => {
  await using job = await start(`echo '#!${bin}/loader-v3' >script; chmod +x script; ./script; echo $?`, NO_V3);
  t.deepEqual(await job.hold(), HOLD);
});

test.serial('a marked program of the distribution is held, also after the job has read it', async (t) => {
  const file = '/usr/games/loader-v3';
  const setUp = `mount -t tmpfs none /usr/games; cp ${bin}/loader-v3 ${file}`;
  await using job = await start(`cat ${file} >copy; ${file}; echo $?`, NO_V3, setUp);
  t.deepEqual(await job.hold(), { ...HOLD, file });
});

test.serial('a mark that glibc accepts or does not test holds nothing', async (t) => {
  t.is(await run('loader-v2; traces-static-v3; loader ./v3.so', NO_V3), 'fine\nfine\nfine\n');
});

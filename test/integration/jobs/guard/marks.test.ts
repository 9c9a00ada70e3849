// The guard takes this machine's real CPU to lack x86-64-v3, and holds the programs that are marked with that level.
import test from 'ava';
import { guardCases } from '../../../helpers/jobs/guard-cases.ts';

const { bin, start, run } = await guardCases();
const NO_V3 = { isStrict: false, watched: ['x86-64-v3', 'x86-64-v4'] } as const;
const HOLD = { urgency: 'optional', reason: 'x86-64-v3', file: `${bin}/loader-v3` };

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

/** ld.so has seen the real CPU, so this sets its `isa_1`, which follows the last leaf and one word, to x86-64-v2. */
const LOAD_ON_V2 = `python3 -c "import ctypes, os
leaf = ctypes.CDLL(None).__x86_get_cpuid_feature_leaf; leaf.restype = ctypes.c_size_t
count = next(n for n in range(99) if leaf(n) != leaf(0) + 32 * n)
os.pwrite(os.open('/proc/self/mem', os.O_RDWR), bytes([3]), leaf(0) + 32 * count + 4)
try: ctypes.CDLL('./v3.so'); print('loaded')
except OSError as error: print(error)"`;

test.serial('a dlopen of a marked library succeeds at home, and fails if the job cannot leave', async (t) => {
  const hold = { ...HOLD, file: `${bin}/v3.so` };
  for (const next of [undefined, NO_V3]) {
    await using job = await start(LOAD_ON_V2, NO_V3);
    t.deepEqual(await job.hold(), hold);
    await job.release();
    await job.resume(next);
    if (next !== undefined) {
      t.deepEqual(await job.hold(), hold);
      job.signalGuard('SIGUSR2');
    }
    t.is(await job.output(), next === undefined ? 'loaded\n' : './v3.so: CPU ISA level is lower than required\n');
  }
});

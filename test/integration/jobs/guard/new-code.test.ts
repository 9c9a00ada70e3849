// The guard takes this machine's real CPU to lack some instructions, and finds the code that uses them.
import { readFileSync } from 'node:fs';
import test from 'ava';
import { guardCases, NO_BIT_COUNTS, NO_FMA4 } from '../../../helpers/jobs/guard-cases.ts';
import { until } from '../../../helpers/policy/plain-process.ts';

const { bin, start, run } = await guardCases();
/** About one in 300 releases meets the moment. */
const RELEASES = 200;
const DROPS = 20;
/** A guard withdraws its report when the job ends. */
const UNTIL_END = 'until [ -e end ]; do sleep 0.1; done';
const IVY_BRIDGE = { isStrict: false, watched: ['lzcnt', 'tzcnt', 'bmi', 'avx2', 'fma', 'movbe', 'avx512'] } as const;

test.serial("the distribution's programs and ordinary builds are not traced, also static ones", async (t) => {
  const waiter = (name: string, command: string) => `mkdir ${name}; (cd ${name}; exec ${command}) &`;
  const python = `python3 -c "import ssl, time; open('ready', 'w'); time.sleep(999)"`;
  const commands = {
    a: 'ignored signals',
    b: 'ignored-static signals',
    c: 'sines',
    d: python,
    e: 'counts 2 wait',
    f: 'queens',
    g: 'queens-static',
  };
  const script = Object.entries(commands).map(([name, command]) => waiter(name, command));
  await using job = await start(`${script.join('\n')} wait`, IVY_BRIDGE);
  for (const name of Object.keys(commands)) await job.created(`${name}/ready`);
  t.deepEqual(job.traced, ['counts']);
});

for (const name of [
  'counts',
  'counts-static',
  'counts-trailing',
  'counts-static-trailing',
  'counts-table',
  'counts-sanitized',
])
  test.serial(
    `${name} gets the results of LZCNT and TZCNT from the guard, and goes home if it needs many`,
    async (t) => {
      const script = `${name} 3000; echo $?; ${UNTIL_END}`;
      const expected = await run(`touch end; ${script}`);
      await using job = await start(script, NO_BIT_COUNTS);
      t.like(await job.hold(), { urgency: 'optional', file: `${bin}/${name}` });
      job.create('end');
      t.is(await job.output(), expected);
    },
  );

test.serial('a program finds its own code again when its guard has left, and the next guard finds it', async (t) => {
  const expected = await run('counts 3000');
  for (const next of [undefined, NO_BIT_COUNTS]) {
    await using job = await start(`counts 3000 wait; ${UNTIL_END}`, NO_BIT_COUNTS);
    await job.created('ready');
    await job.release();
    await job.resume(next);
    job.create('go');
    if (next !== undefined) t.like(await job.hold(), { file: `${bin}/counts` });
    job.create('end');
    t.is(await job.output(), expected);
  }
});

for (const place of ['/dev/shm', '/usr/local/lib', '/mnt/my disk', '/usr/games'])
  test.serial(`a library of the user in ${place} is checked, whatever its name`, async (t) => {
    const load = `import ctypes, time; print(ctypes.CDLL('${place}/plugin').answer()); open('ready', 'w'); time.sleep(999)`;
    const script = `cp lzcnt.so '${place}/plugin'; tail -f '${place}/plugin' >/dev/null & python3 -c "${load}"`;
    await using job = await start(
      script,
      NO_BIT_COUNTS,
      `mount -t tmpfs none /mnt; mkdir '/mnt/my disk'; mount -t tmpfs none '${place}'`,
    );
    await job.created('ready');
    t.deepEqual(job.traced, ['python3']);
  });

test.serial('a program that is rebuilt in place is checked again, and its children are not traced', async (t) => {
  const script = `cp ${bin}/traces tool; ./tool; cat ${bin}/counts >tool
    python3 -c "import ctypes, os; ctypes.CDLL('./lzcnt.so'); os.system('./tool 2 wait')"`;
  await using job = await start(script, NO_BIT_COUNTS);
  await job.created('ready');
  t.deepEqual(job.traced, ['python3', 'tool']);
});

test.serial('a guard that leaves in the middle of a breakpoint leaves no signal behind', async (t) => {
  await using job = await start('busy-counts; echo $?', NO_BIT_COUNTS);
  await job.created('ready');
  const status = `/proc/${job.pidOf('busy-counts')}/status`;
  for (let round = 0; round < RELEASES; round++) {
    await job.release();
    if (!/^SigPnd:\t0+$/m.test(readFileSync(status, 'latin1'))) break;
    await job.resume(NO_BIT_COUNTS);
    if (round === RELEASES - 1) await job.release();
  }
  await job.resume();
  job.create('go');
  t.is(await job.output(), 'fine\n0\n');
});

test.serial('a program that is not dumpable gets its own code back too', async (t) => {
  await using job = await start('busy-counts secret; echo $?', NO_BIT_COUNTS);
  await job.created('ready');
  await job.release();
  await job.resume();
  job.create('go');
  t.is(await job.output(), 'fine\n0\n');
});

test.serial('a shell with job control sees no stop when the guard attaches, also to an interpreter', async (t) => {
  const script = `echo '#!${bin}/counts 5' >script; chmod +x script; touch go; set -m
    for i in $(seq 12); do (set -m; for k in 1 2 3; do ./script; echo $?; counts 5; echo $?; done) & done; wait`;
  const lines = (await run(`bash -c "$(cat <<'END'\n${script}\nEND\n)" 2>/dev/null`, NO_BIT_COUNTS)).trim().split('\n');
  t.deepEqual([lines.length, new Set(lines).size, lines.includes('0')], [144, 2, true]);
});

test.serial('a program is found if ld.so starts it, and if it gets SIGCONT during its exec', async (t) => {
  const script = `mkdir a b; (cd a; exec /lib64/ld-linux-x86-64.so.2 ${bin}/counts 2 wait) &
    (cd b; sleep 0.2; exec counts 2 wait) & until [ -e b/ready ]; do kill -CONT $!; done; wait`;
  await using job = await start(script, NO_BIT_COUNTS);
  for (const name of ['a', 'b']) await job.created(`${name}/ready`);
  t.deepEqual(job.traced, ['counts', 'ld-linux-x86-64']);
});

test.serial('an abort after a test of an instruction ends only its process', async (t) => {
  await using job = await start('{ faults probe-abort; } 2>/dev/null; echo $?', NO_FMA4);
  await job.hold();
  job.signalGuard('SIGUSR2');
  t.is(await job.output(), '134\n');
});

test.serial('a traced program can still trace its child', async (t) => {
  t.is(await run('traces-lzcnt', NO_BIT_COUNTS), 'fine\n');
});

test.serial('a program that tests an instruction goes on if its job cannot go home', async (t) => {
  await using job = await start('faults probe', NO_FMA4);
  t.deepEqual(await job.hold(), { urgency: 'optional', reason: 'instruction', file: `${bin}/faults` });
  job.signalGuard('SIGUSR2');
  t.is(await job.output(), 'went on\n');
});

test.serial('a hold that is dropped at the moment of its report ends', async (t) => {
  for (let round = 0; round < DROPS; round++) {
    await using job = await start('touch ready; until [ -e go ]; do :; done; faults probe; touch ended', NO_FMA4);
    await job.created('ready');
    const guard = job.state!.pid;
    job.create('go');
    // The thread stops only some microseconds after the report, so this loop must not sleep.
    while (!readFileSync(`${job.directory}/state`, 'latin1').includes('\nhold '));
    process.kill(guard, 'SIGUSR2');
    await job.created('ended');
    t.is(await job.output(), 'went on\n');
  }
});

test.serial('a missing instruction never ends one process while its script goes on', async (t) => {
  for (const [mode, urgency] of [
    ['plain', 'needed'],
    ['report', 'fatal'],
    ['vfork', 'fatal'],
  ] as const) {
    await using job = await start(`faults ${mode}; echo next`, NO_FMA4);
    await job.hold();
    await until(`the hold is ${urgency}`, () => job.signalGuard('SIGUSR2') && job.state?.hold?.urgency === urgency);
    t.true(job.traced.includes('faults'));
  }
});

test.serial('a held program takes SIGTERM, with or without a handler', async (t) => {
  for (const [mode, expected] of [
    ['plain', '143\n'],
    ['clean', 'cleaned up\n15\n'],
  ] as const) {
    await using job = await start(
      `faults ${mode} & wait $! 2>/dev/null; echo $?; until [ -e go ]; do sleep 0.1; done`,
      NO_FMA4,
    );
    await job.hold();
    process.kill(job.pidOf('faults'), 'SIGTERM');
    await until('the hold is withdrawn', () => job.state?.hold === undefined);
    job.create('go');
    t.is(await job.output(), expected);
  }
});

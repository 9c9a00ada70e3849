// A directory that the user has declared as installed software follows the rule of system files, and no other does.
import test from 'ava';
import { HomefsRig } from '../../../helpers/jobs/homefs-rig.ts';

const rig = await HomefsRig.open();
const { link, port } = await rig.addHost({ host: 'home' });
await rig.addHost({ other: 'home' });
test.after.always(() => rig[Symbol.asyncDispose]());

const [FUSE_LOOKUP, FUSE_OPEN] = [1, 14];
const BARRIER = 'stat -f host >/dev/null';

const declare = (...directories: string[]) =>
  rig.asRoot(`./homefs declare ${port} ${directories.map((directory) => `0/${directory}/`).join(' ')}`);

/** Counts the requests of this kind that a job sends after two earlier ones. */
async function warmRequests(opcode: number, script: string): Promise<number> {
  for (let run = 0; run < 3; run++) {
    await rig.sh(BARRIER);
    link.requests = [];
    await rig.sh(`cd host; ${script}`);
  }
  return link.requests.filter((each) => each === opcode).length;
}

const opensOf = (file: string) => warmRequests(FUSE_OPEN, `cat ${file}`);

test.serial('opens and missing names stay on the host only in a declared directory', async (t) => {
  await rig.sh('cd home; mkdir -p soft/{env,env2}/lib; echo 1 | tee soft/{env,env2}/lib/a soft/a');
  const missing = () => warmRequests(FUSE_LOOKUP, '[ -e soft/env/lib/missing ]');
  t.deepEqual([await opensOf('soft/env/lib/a'), await missing()], [1, 1]);
  await declare('soft/env');
  t.deepEqual([await opensOf('soft/env/lib/a'), await missing()], [0, 0]);
  t.deepEqual([await opensOf('soft/env2/lib/a'), await opensOf('soft/a')], [1, 1]);
  await declare('soft/env2');
  t.deepEqual([await opensOf('soft/env/lib/a'), await missing(), await opensOf('soft/env2/lib/a')], [1, 1, 0]);
  await declare();
  t.is(await opensOf('soft/env2/lib/a'), 1);
});

test.serial('the next job sees each change from home, another host and its own host', async (t) => {
  await declare('env');
  for (const place of ['home', 'other', 'host']) {
    const after = (change: string) =>
      rig.sh(
        `(cd ${place}; ${change}); ${BARRIER}; for i in 1 2; do ls host/env; cat host/env/f; done 2>&1 | tail -n 2`,
      );
    t.is(await after('rm -rf env; mkdir env; touch env/e'), 'e\ncat: host/env/f: No such file or directory\n', place);
    t.is(await after('rm env/e; echo one >env/f'), 'f\none\n', place);
    t.is(await after('touch -r env/f stamp; echo two 1<>env/f; touch -r stamp env/f'), 'f\ntwo\n', place);
    t.is(await after('truncate -s 0 env/f; echo three >>env/f'), 'f\nthree\n', place);
    t.is(await after('echo six >env/g; mv env/g env/f'), 'f\nsix\n', place);
    t.is(await after('chmod 0 env/f'), 'f\ncat: host/env/f: Permission denied\n', place);
    t.is(await after('rm -rf env; mkdir env; echo ten >env/f'), 'f\nten\n', place);
    t.is(await opensOf('env/f'), 0, `a directory that was made anew at ${place} stays declared`);
  }
});

test.serial('a lock on any file is a barrier for installed software', async (t) => {
  await declare('locked');
  await rig.sh('mkdir home/locked; echo 0 >home/locked/f; touch home/lock');
  // Without the barrier, the lock's reply would overtake the invalidations of the many other files.
  const program = `import fcntl, os
lock, names = open('host/lock'), ['locked/%d' % i for i in range(50)] + ['locked/f']
for version in range(100):
    for name in names:
        with open('home/' + name + '.new', 'w') as file:
            file.write(str(version))
        os.rename('home/' + name + '.new', 'home/' + name)
    fcntl.flock(lock, fcntl.LOCK_SH)
    seen = {open('host/' + name).read() for name in reversed(names)}
    fcntl.flock(lock, fcntl.LOCK_UN)
    assert seen == {str(version)}, (version, seen)`;
  t.is(await rig.sh(`python3 -c "${program}"`), '');
});

test.serial('what leaves a declared directory, or has a link outside, follows the strict rule again', async (t) => {
  await declare('top/env');
  await rig.sh('cd home; mkdir -p top/env/{d,e}; echo 1 | tee top/env/{f,g,h,d/f,e/f}');
  t.is(await opensOf('top/env/{f,g,h,d/f,e/f}'), 0);
  await rig.sh('mv host/top/env/{f,d} host/top; mv home/top/env/e home/top; ln home/top/env/g home/top/g');
  for (const file of ['f', 'd/f', 'e/f', 'g', 'env/g']) t.not(await opensOf(`top/${file}`), 0, file);
  t.is(await opensOf('top/env/h'), 0);
  await rig.sh('mv host/top host/old');
  t.is(await opensOf('old/env/h'), 1);
});

test.serial('a write through a mapping that leaves no trace during a rest reaches the next job', async (t) => {
  await declare('mapped');
  const program = `import mmap, os, time
pages = mmap.mmap(os.open('home/mapped/f', os.O_RDWR), 0)
for text in [b'old', b'new']:
    pages[:3] = text
    open('home/wrote-' + text.decode(), 'w')
    while text == b'old' and not os.path.exists('home/resting'): time.sleep(0.05)`;
  const writer = rig.sh(`mkdir home/mapped; echo ... >home/mapped/f; python3 -c "${program}"`);
  await rig.sh('until [ -e home/wrote-old ]; do sleep 0.05; done; sleep 3');
  t.is(await opensOf('mapped/f'), 0);
  await rig.asRoot(`./homefs rest ${port}; touch home/resting`);
  t.is(await writer, '');
  await rig.asRoot(`./homefs wake ${port}`);
  t.is(await rig.sh(`${BARRIER}; cat host/mapped/f`), 'new\n');
});

test.serial('installed software outlasts a rest, and a change during it reaches the next job', async (t) => {
  await declare('rested');
  await rig.sh('cd home; mkdir rested; head -c 1M /dev/urandom >rested/same; echo old >rested/f; sleep 3');
  t.is(await opensOf('rested/{same,f}'), 0);
  await rig.asRoot(`./homefs rest ${port}`);
  t.regex(await rig.sh('cat host/rested/f'), /Permission denied/);
  await rig.sh('cd home; touch -r rested/f stamp; echo new 1<>rested/f; touch -r stamp rested/f');
  await rig.asRoot(`./homefs wake ${port}`);
  link.bytesFromHome = 0;
  t.is(await rig.sh(`${BARRIER}; cmp {host,home}/rested/same; cat host/rested/f`), 'new\n');
  t.true(link.bytesFromHome < 100_000, `${link.bytesFromHome} bytes`);
  t.is(await opensOf('rested/{same,f}'), 0, 'the opens stay on the host again');
  t.is(rig.log, '');
});

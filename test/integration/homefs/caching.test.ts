// A host answers most calls from its caches, and still sees every change at home after a barrier.
import test from 'ava';
import { startFuzz } from '../../helpers/fuzz.ts';
import { HomefsRig } from '../../helpers/homefs-rig.ts';

const rig = await HomefsRig.open();
// The host gets this machine's programs, with `home` as /mnt.
const { link } = await rig.addHost({ root: '/', work: 'home' });
await rig.asRoot('mount --bind work root/mnt; mount --rbind /dev root/dev; mount -t proc proc root/proc');
test.after.always(() => rig[Symbol.asyncDispose]());

const [FUSE_READ, FUSE_READDIR] = [15, 28];

/**
 * Lists the requests of the worst warm run, each after a barrier as at the start of a job. The kernel may reclaim cached
 * pages at any time. A run that reads them again does not count, nor does the next, which asks for their access times.
 */
async function warmRequests(command: string): Promise<number[]> {
  const runs: number[][] = [];
  for (let run = 0; run < 7; run++) {
    await rig.sh('stat -f work');
    link.requests = [];
    const output = await rig.sh(`cd /mnt; export HOME=/mnt TMPDIR=/dev/shm; exec ${command}`, 'root');
    if (output !== '') throw new Error(output);
    runs.push([...link.requests]);
  }
  const reads = runs.map((run) => run.filter((opcode) => opcode === FUSE_READ || opcode === FUSE_READDIR).length);
  // A single run can also read less than a warm one, so the least count that repeats is the warm one.
  const warmReads = Math.min(...reads.filter((count, at) => reads[at - 1] === count));
  const warm = runs.filter((_, at) => reads[at] === warmReads && reads[at - 1] === warmReads);
  if (warm.length === 0) throw new Error(`no two runs in a row were warm; their reads: ${reads}`);
  return warm.reduce((worst, run) => (run.length > worst.length ? run : worst));
}

test.serial('a warm start of Python waits for at most 5 requests', async (t) => {
  // Without -P, Python 3.13 also searches the working directory for a module.
  const requests = await warmRequests('python3 -P -c pass');
  t.log(requests.length);
  t.true(requests.length <= 5, `opcodes ${requests}`);
});

test.serial('a warm gcc -c waits for at most 45 requests', async (t) => {
  await rig.sh(`cd home; echo 'int twice(int);' >a.h; echo 'enum { TWO = 2 };' >b.h
    printf '#include %s\\n' '<stdio.h>' '<stdlib.h>' '<string.h>' '"a.h"' '"b.h"' >a.c; echo 'int twice(int n) { return TWO * n; }' >>a.c`);
  const requests = await warmRequests('gcc -O2 -c a.c');
  t.log(requests.length);
  t.true(requests.length <= 45, `opcodes ${requests}`);
});

test.serial(
  'system files that are created, changed, replaced or closed to the user are seen after a barrier',
  async (t) => {
    await rig.asRoot('mkdir system; mount -t tmpfs -o mode=755 system system');
    await rig.addHost({ usr: 'system' });
    const after = async (change: string) => {
      await rig.asRoot(`cd system; ${change}`);
      return await rig.sh('stat -f usr >/dev/null; for i in 1 2; do ls usr; cat usr/d/f; done 2>&1 | tail -n 2');
    };
    t.is(await after('mkdir d'), 'd\ncat: usr/d/f: No such file or directory\n');
    t.is(await after('echo one >d/f'), 'd\none\n');
    t.is(await after('echo two >d/f; touch e'), 'e\ntwo\n');
    t.is(await after('echo six >d/g; mv d/g d/f; rm e'), 'd\nsix\n');
    t.is(await after('chmod 600 d/f'), 'd\ncat: usr/d/f: Permission denied\n');
    t.is(await after('chmod 644 d/f'), 'd\nsix\n');
    t.is(await after('chmod 700 d'), 'd\ncat: usr/d/f: Permission denied\n');
  },
);

test.serial('a resting host has no access, keeps only public system files, and later sees their changes', async (t) => {
  await rig.asRoot(`mkdir tools; mount -t tmpfs -o mode=755 tools tools; cd tools; mkdir d user; chown 1000 user
    for f in same changed replaced group user/own; do head -c 1M /dev/urandom >$f; done; chgrp 1000 group; chmod 640 group
    sleep 3`);
  const { link: idle, port } = await rig.addHost({ idle: 'tools' });
  await rig.sh('cat idle/{same,changed,replaced,group,user/own,d/new} >/dev/null; ls idle/d');
  await rig.asRoot(`./homefs rest ${port}`);
  t.regex(await rig.sh('cat idle/user/own; touch idle/user/new'), /^(.*Permission denied\n){2}$/);
  await rig.asRoot(`cd tools; echo 1 | dd of=changed conv=notrunc status=none; echo 2 >next; mv next replaced; echo 3 >d/new
    ../homefs wake ${port}`);
  await rig.sh('stat -f idle');
  const fetchedMB = async (name: string) => {
    idle.bytesFromHome = 0;
    t.is(await rig.sh(`cmp idle/${name} tools/${name}`), '');
    return Math.round(idle.bytesFromHome / 2 ** 20);
  };
  for (const [name, megabytes] of Object.entries({ same: 0, changed: 1, replaced: 0, group: 1, 'user/own': 1 }))
    t.is(await fetchedMB(name), megabytes, name);
  t.is(await rig.sh('ls idle/d; cat idle/d/new'), 'new\n3\n');
});

test.serial('a home on FUSE, whose changes inotify misses, gives the results of a local disk', async (t) => {
  await rig.addHost({ stacked: 'work' });
  await rig.sh('mkdir home/local home/random');
  const script = `python3 fixtures/random-operations.py ${startFuzz().seed} 3000 home/local work/random stacked/random`;
  t.is(await rig.sh(script), 'same results\n');
});

// A host answers most calls from its caches, and still sees every change at home after a barrier.
import { readFileSync } from 'node:fs';
import test from 'ava';
import { startFuzz } from '../../../helpers/common/fuzz.ts';
import { HomefsRig } from '../../../helpers/jobs/homefs-rig.ts';

const rig = await HomefsRig.open();
// The host gets this machine's programs, with `home` as /mnt.
const { link } = await rig.addHost({ root: '/', work: 'home' });
await rig.asRoot('mount --bind work root/mnt; mount --rbind /dev root/dev; mount -t proc proc root/proc');
test.after.always(() => rig[Symbol.asyncDispose]());

const [FUSE_READ, FUSE_READDIR] = [15, 28];

const [COLD_RUNS, WARM_RUNS, MAX_RUNS] = [2, 5, 100];

/** Counts the pages that the kernel has reclaimed and then needed again. Those that homefs invalidates do not count. */
const refaults = () => /^workingset_refault_file (\d+)$/m.exec(readFileSync('/proc/vmstat', 'utf8'))?.[1];

/**
 * Lists the requests of the worst warm run, each after a barrier as at the start of a job. A run is repeated only if it
 * has read while the kernel refilled reclaimed pages. So is the next one, which asks for their access times.
 */
async function warmRequests(command: string): Promise<number[]> {
  const warm: number[][] = [];
  for (let run = 0, nextWarm = COLD_RUNS; warm.length < WARM_RUNS; run++) {
    if (run === MAX_RUNS) throw new Error('the kernel keeps reclaiming cached pages');
    await rig.sh('stat -f work');
    link.requests = [];
    const before = refaults();
    const output = await rig.sh(`cd /mnt; export HOME=/mnt TMPDIR=/dev/shm; exec ${command}`, 'root');
    if (output !== '') throw new Error(output);
    const hasRead = link.requests.some((opcode) => opcode === FUSE_READ || opcode === FUSE_READDIR);
    if (hasRead && refaults() !== before) nextWarm = run + COLD_RUNS;
    if (run >= nextWarm) warm.push([...link.requests]);
  }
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

test.serial('brief opens of a large kept file share a comparison, and then its cache is dropped', async (t) => {
  const MB = 1024;
  await rig.asRoot(`mkdir large; mount -t tmpfs -o uid=1000 large large; truncate -s ${MB}M large/input`);
  const { server } = await rig.addHost({ kept: 'large' }, { role: 'alone' });
  const readMB = () => Number(/^rchar: (\d+)/.exec(readFileSync(`/proc/${server.pid}/io`, 'latin1'))[1]) / 2 ** 20;
  const comparisonsFor = async (script) => {
    await rig.sh('cat kept/input >/dev/null');
    const before = readMB();
    t.is(await rig.sh(script), '');
    return Math.round((readMB() - before) / MB);
  };
  const open = 'python3 -c "import os; [os.close(os.open(\'kept/input\', 0)) for _ in range(8)]"';
  t.true((await comparisonsFor(open)) <= 3);
  t.true((await comparisonsFor('exec 3<kept/input; for n in 1 2 3 4 5 6 7 8; do : <kept/input & done; wait')) <= 4);
});

test.serial('a resting host opens nothing, keeps its files, and later sees their changes', async (t) => {
  await rig.asRoot(`mkdir tools; mount -t tmpfs -o mode=755 tools tools; cd tools; mkdir d user
    for f in same changed replaced group user/own user/edited user/closed; do head -c 1M /dev/urandom >$f; done
    chown -R 1000 user; chgrp 1000 group; chmod 640 group; sleep 3`);
  const { link: idle, port } = await rig.addHost({ idle: 'tools' });
  await rig.sh('cat idle/{same,changed,replaced,group,user/*,d/new} >/dev/null; ls idle/d');
  await rig.asRoot(`./homefs rest ${port}`);
  const attempts = 'touch idle/user/new; cat idle/user/own idle/same; ls idle/d';
  t.regex(await rig.sh(attempts), /^(.*Permission denied\n){4}$/);
  await rig.asRoot(`cd tools; echo 1 | dd of=changed conv=notrunc status=none; echo 2 >next; mv next replaced; echo 3 >d/new
    touch -r user/edited stamp; echo 4 1<>user/edited; touch -r stamp user/edited; chmod 0 user/closed
    ../homefs wake ${port}`);
  await rig.sh('stat -f idle');
  const fetchedMB = async (name: string) => {
    idle.bytesFromHome = 0;
    t.is(await rig.sh(`cmp idle/${name} tools/${name}`), '');
    return Math.round(idle.bytesFromHome / 2 ** 20);
  };
  const expected = { same: 0, changed: 1, replaced: 0, group: 0, 'user/own': 0, 'user/edited': 1 };
  for (const [name, megabytes] of Object.entries(expected)) t.is(await fetchedMB(name), megabytes, name);
  t.regex(await rig.sh('head -c 1 idle/user/closed'), /Permission denied\n$/);
  t.is(await rig.sh('ls idle/d; cat idle/d/new'), 'new\n3\n');
});

test.serial('a home on FUSE, whose changes inotify misses, gives the results of a local disk', async (t) => {
  await rig.addHost({ stacked: 'work' });
  await rig.sh('mkdir home/local home/random');
  const script = `python3 fixtures/random-operations.py ${startFuzz().seed} 3000 home/local work/random stacked/random`;
  t.is(await rig.sh(script), 'same results\n');
});

test.serial('a mapped file on such a home is written while the home flushes it', async (t) => {
  const script = `import mmap, os
fd = os.open('stacked/mapped', os.O_RDWR)
memory = mmap.mmap(fd, 0)
for value in range(1, 256): memory[::2] = bytes([value]) * 2048; memory.flush()`;
  await rig.sh(`head -c 4096 /dev/zero >home/mapped; python3 -c "${script}" &
    while kill -0 $! 2>/dev/null; do sync work/mapped; done`);
  t.is(await rig.sh('stat -f work >/dev/null; od -An -tx1 -N4 work/mapped'), ' ff 00 ff 00\n');
});

// Hosts with many CPUs get a job for each of them, and a Slurm job's start is on the disk before it runs.
import test from 'ava';
import { upFullRoom, useDisk } from '../../helpers/lab/full-room.ts';
import { CAN_RUN_NATIVE, LabUnderTest } from '../../helpers/lab/lab.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';

const nativeTest = CAN_RUN_NATIVE ? test.serial : test.serial.skip;
const lab = new LabUnderTest();
const shell = userShell(lab, 'disk');
const sh = (script: string) => shell(`export PLUMPOS_CPUJOB=1; ${script}`);
let slots = 0;

test.before(async () => {
  if (!CAN_RUN_NATIVE) return;
  slots = await upFullRoom(lab, 2);
  await lab.on('head', 'truncate', '-s', '256M', '/root/disk');
  await useDisk(lab, '/root/disk');
});
test.after.always(() => lab[Symbol.asyncDispose]());

// This test is the first, because TCP remembers the shortest delay of a connection.
nativeTest('detached work gets the hint for installed software, and its output does not', async (t) => {
  // On a fast link, a busy machine would spend too small a share of the jobs' time on round trips.
  await lab.ok('link', '5ms', 'head');
  t.teardown(() => lab.ok('link', 'full', 'head'));
  const job = 'cat env/lib/* >/dev/null';
  await sh('mkdir -p env/lib env/conda-meta job; seq 600 | split -l 1 -a 3 - env/lib/; sleep 1');
  const hint = /plumpos mounts --installed \/disk\/work\/env/;
  const number = await sh(`cd job; plumpos batch --detach --only n1 'cd ..; ${job} # {}' ::: 1 2`);
  t.is(await sh(`plumpos sweeps wait ${number}; plumpos sweeps output ${number} 2>&1`), '');
  t.regex(await sh(`plumpos sweeps show ${number}`), hint);
  await sh(`cd job; sbatch -Q --wait -w n1 --array 1-2 --wrap 'cd ..; ${job}'`);
  t.regex(
    await lab.until(
      () => sh('script -qec squeue /dev/null </dev/null'),
      (text) => hint.test(text),
      60,
    ),
    hint,
  );
  t.is(await sh('cat job/slurm-*.out'), '');
});

nativeTest('every slot is in use after a sweep of short jobs', async (t) => {
  await sh(`yes 0.2 | head -n ${5 * slots} | plumpos batch sleep; mkdir arrived`);
  const sweep = sh(`seq ${slots} | plumpos batch 'touch arrived/{}; until [ -e go ]; do sleep 0.5; done'`);
  t.is(await shell.until('ls arrived | wc -l', `${slots}`), `${slots}`);
  await sh('touch go');
  await sweep;
});

nativeTest('a group of inputs fails if one of them does, and the others still run', async (t) => {
  await sh(scriptFile('simulate', '#!/bin/sh\n[ "$1" != 2 ] && echo "$1"'));
  const group = `'s=0; for i in {}; do ./simulate "$i" >"out.$i" || s=1; done; exit $s'`;
  const { status, stderr } = await shell.try(`plumpos batch -n 3 ${group} ::: 1 2 3 4 'a b'`);
  t.is(status, 3);
  t.regex(stderr, /1 of 2 jobs failed/);
  t.is(await sh('cat out.*'), '1\n3\n4\na b');
});

nativeTest('a disk that loses power while a Slurm job runs has its start', async (t) => {
  const id = await sh("sbatch --parsable --array 1-8 --wrap 'echo >>running; until [ -e end ]; do sleep 0.5; done'");
  await shell.until('wc -l <running', '8');
  // The file has only what the kernel has written to the disk.
  const sql = `SELECT DISTINCT state FROM tasks WHERE number = ${id}`;
  const query = `import sqlite3, sys; print(*sqlite3.connect(sys.argv[1]).execute('${sql}'))`;
  const afterCut = `cp /root/disk /root/cut; mount -o loop /root/cut /mnt
    python3 -c "${query}" /mnt/submissions/1000/store.db; umount /mnt`;
  t.is(await lab.on('head', 'sh', '-ec', afterCut).then((text) => text.trim()), "('RUNNING',)");
  await shell.until(`touch end; sacct -nXP -o state -j ${id} | sort -u`, 'COMPLETED');
});

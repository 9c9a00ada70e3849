// Detached work waits for troubles that can pass, notices that its files are others, and can be retried.
import path from 'node:path';
import test from 'ava';
import { execa } from 'execa';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { LabUnderTest, nativeOr } from '../../helpers/lab/lab.ts';
import { scriptFile, type UserShell, userShell } from '../../helpers/lab/user-shell.ts';

const lab = new LabUnderTest();
const asRoot = (script: string) => lab.on('head', 'sh', '-ec', script);
const HELD = 'while [ -e ~/hold ]; do sleep 0.1; done';
const KILL_SWEEPS = "pkill -KILL -u alice -f 'tools.cjs interna[l]-sweep'";

test.before(() => upForJobs(lab, ['n1', 'n2'], ...nativeOr()));
test.after.always(() => lab[Symbol.asyncDispose]());

const says = (sh: UserShell, command: string, pattern: string) =>
  sh.until(`${command} 2>&1 | grep -q '${pattern}' && echo yes || ${command} 2>&1`, 'yes');
const resultOf = (sh: UserShell, number: string) =>
  sh(`timeout 90 plumpos sweeps wait ${number} && plumpos sweeps output ${number} | xargs`);
const completes = (sh: UserShell, id: string) => sh.until(`sacct -nXP -o state -j ${id} | uniq`, 'COMPLETED');

test.serial('a sweep and a Slurm job of the release 485b6750 continue', async (t) => {
  const sh = userShell(lab, 'released');
  await execa('tar', [
    '-C',
    path.resolve(import.meta.dirname, '../../fixtures/head-485b6750'),
    '-cf',
    lab.file('old.tar'),
    '.',
  ]);
  await lab.ok('copy', lab.file('old.tar'), 'head:/tmp/old.tar');
  await sh('tar -xf /tmp/old.tar; mv job-log.tsv log');
  // The store gets a small disk, which a later test fills.
  await asRoot(`cd /var/lib/plumpos; mount -t tmpfs -o size=16m tmpfs submissions
mv ~alice/released/store submissions/new; mv submissions/new submissions/1000; systemctl restart plumpos`);
  await completes(sh, '905');
  t.deepEqual([await resultOf(sh, '904'), await sh('cat pending')], ['1 2 3 4', 'ran']);
  t.is(await sh('plumpos sweeps output 903 | xargs'), '0 125');
  t.regex((await sh.try('plumpos sweeps retry 903')).stderr, /has lost its lists.*--resume-failed --joblog/s);
});

test.serial('retry runs only the failed and missing jobs, and the output has each job once and in order', async (t) => {
  const sh = userShell(lab, 'retry');
  const job = `echo {} >>runs; [ -e bad.{} ] && echo wrong && exit 1; echo {}`;
  const number = await sh(`touch bad.2 bad.4; seq 6 | plumpos batch --detach -k -j1 --halt soon,fail=2 '${job}'`);
  t.like(await sh.try(`plumpos sweeps wait ${number}`), { status: 3 });
  t.regex((await sh.try(`plumpos sweeps output ${number}`)).stderr, /job 2, status 1 on (head|n\d): /);
  await sh(`rm bad.* runs; plumpos sweeps retry ${number}`);
  t.is(await sh(`plumpos sweeps output --follow ${number} | xargs`), '1 2 3 4 5 6');
  t.regex((await sh.try(`plumpos sweeps retry ${number}`)).stderr, /all jobs of sweep \d+ have succeeded/);
  t.deepEqual([await resultOf(sh, number), await sh('xargs <runs')], ['1 2 3 4 5 6', '2 4 5 6']);
});

test.serial('what no member could ever run fails at once', async (t) => {
  const sh = userShell(lab, 'never');
  for (const [batch, reason] of [
    ['plumpos batch --mem 900T', /not enough memory/],
    ['PLUMPOS_PUBLISH=80 plumpos batch', /only root/],
  ] as const) {
    const number = await sh(`${batch} --detach true ::: 1`);
    t.like(await sh.try(`timeout 90 plumpos sweeps wait ${number}`), { status: 1 });
    t.regex((await sh.try(`plumpos sweeps output ${number}`)).stderr, reason);
  }
  await sh.try('mkdir -m 0 shut; timeout 30 sbatch --wait --parsable -D shut/in --wrap true >id');
  t.is(await sh('sacct -nXP -o state -j $(cat id)'), 'FAILED');
});

test.serial('a sweep outlives a full disk under its store, also if it is killed meanwhile', async (t) => {
  const sh = userShell(lab, 'store');
  const filler = '/run/plumpos/submissions/1000/filler';
  const number = await sh(`touch ~/hold; plumpos batch --detach -k -j2 'touch begun; ${HELD}; seq {} 30000' ::: 1 2 3`);
  await sh.until('ls', 'begun');
  await sh(`cat /dev/zero >${filler}; rm ~/hold`);
  await says(sh, 'plumpos sweeps', `sweep ${number}: the disk of .* is full`);
  await sh.until('plumpos ps --json', '[]');
  await asRoot(KILL_SWEEPS);
  await sh.until("pgrep -cf 'tools.cjs interna[l]-sweep'", '1');
  await sh(`rm ${filler}; timeout 90 plumpos sweeps wait ${number}`);
  t.is(await sh(`plumpos sweeps output ${number} | cksum`), await sh('for n in 1 2 3; do seq $n 30000; done | cksum'));
});

test.serial('jobs whose own files meet a full disk wait for space, at home and on a node', async (t) => {
  const sh = userShell(lab, 'full');
  await sh('mkdir disk');
  await asRoot('mount -t tmpfs -o size=1m,mode=1777 tmpfs ~alice/full/disk');
  await sh.try('cat /dev/zero >disk/filler');
  const sweeps = [
    await sh(`cd disk; plumpos batch --detach --only head 'echo {} >out.{}' ::: 1`),
    await sh(`plumpos batch --detach --only n1 'echo {} >disk/out.{}' ::: 2`),
  ];
  const id = await sh(`sbatch --parsable -o disk/out.3 --wrap 'echo 3'`);
  for (const number of sweeps) await says(sh, 'plumpos sweeps', `sweep ${number}: the disk of .*/full/disk is full`);
  await says(sh, 'squeue', 'PD.*disk is full');
  await sh('rm disk/filler');
  for (const number of sweeps) await resultOf(sh, number);
  await completes(sh, id);
  t.is(await sh('cat disk/out.* | xargs'), '1 2 3');
});

test.serial('jobs wait on a nearly full disk without using up their tries', async (t) => {
  const sh = userShell(lab, 'nearly');
  await sh('mkdir disk');
  await asRoot('mount -t tmpfs -o size=16m,mode=1777 tmpfs ~alice/nearly/disk');
  await sh(
    'cd disk; for n in 1 2 3; do head -c 1M /dev/urandom >$n; done; ! cat /dev/zero >filler; truncate -s -500K filler',
  );
  const sweeps = [
    await sh('cd disk; plumpos batch --detach --retries 1 --only head gzip -k ::: 1'),
    await sh('cd disk; plumpos batch --detach --retries 1 --only n1 gzip -k ::: 2'),
  ];
  const id = await sh(`sbatch --parsable --requeue -w n1 --wrap 'gzip -k disk/3'`);
  for (const number of sweeps) await says(sh, 'plumpos sweeps', `sweep ${number}: the disk of .* is nearly full`);
  await says(sh, 'squeue', 'PD.*disk is nearly full');
  await sh('rm disk/filler');
  for (const number of sweeps) await resultOf(sh, number);
  await completes(sh, id);
  t.is(await sh('zcat disk/*.gz | cksum'), await sh('cat disk/[123] | cksum'));
});

test.serial('an array waits for its directory, sbatch --wait says so, and other jobs run meanwhile', async (t) => {
  const sh = userShell(lab, 'missing');
  const waited = sh.try(`sbatch --wait -D later -a 1-8 --wrap 'echo ran' 2>said`);
  for (const command of ['squeue', 'cat said']) await says(sh, command, 'later does not exist');
  await sh('sbatch --wait --wrap true; mkdir later');
  t.like(await waited, { status: 0 });
  t.is(await sh('cat later/* | uniq -c'), '8 ran');
});

test.serial(
  'a sweep knows its directory after a remount, and says from which job on its program was edited',
  async (t) => {
    const sh = userShell(lab, 'others');
    const mount = `device=$(losetup -f | cut -d ' ' -f 1); [ -e $device ] || mknod $device b 7 \${device#/dev/loop}
mount -o loop /root/others.img ~alice/others/disk; chown alice: ~alice/others/disk`;
    await sh('mkdir disk');
    await asRoot(`modprobe loop || true; [ -e /dev/loop-control ] || mknod /dev/loop-control c 10 237
mke2fs -q -t ext4 /root/others.img 8M; ${mount}`);
    const sim = scriptFile('sim', `#!/bin/sh\n[ $1 = 1 ] || ${HELD}; echo old$(cat data)`);
    const submit = `plumpos batch --detach -j1 --joblog ~/others/log --on-end 'touch ended' ./sim ::: 1 2 3`;
    const number = await sh(`mkdir disk/project; cd disk/project; ${sim}echo A >data; touch ~/hold; ${submit}`);
    await sh.until('wc -l <log', '2');
    await asRoot(`systemctl stop plumpos; umount ~alice/others/disk; ${mount}`);
    await sh(
      'cd disk; mv project first; cp -r first project; echo B >project/data; sed -i "s/echo old/echo new/" first/sim',
    );
    await asRoot('systemctl start plumpos');
    await says(sh, 'plumpos sweeps', 'project is another directory');
    await sh('cd disk; rm -r project; mv first project');
    await says(sh, 'plumpos sweeps', './sim was edited, and the new version ran from job 2 on');
    await sh('mv disk/project disk/renamed; mkdir disk/project; rm ~/hold');
    t.is(await resultOf(sh, number), 'oldA newA newA');
    t.is(await sh('ls disk/*/ended'), 'disk/renamed/ended');
  },
);

test.serial('a sweep waits while a home without lasting inode numbers is unmounted', async (t) => {
  const sh = userShell(lab, 'private');
  const mount = 'mount --bind /run/decrypted ~alice/private/home';
  await sh('mkdir home');
  await asRoot(`mkdir /run/decrypted; mount -t ramfs ramfs /run/decrypted; chown alice: /run/decrypted; ${mount}`);
  const job = `'${HELD}; touch done.{}'`;
  const number = await sh(`touch ~/hold; cd home; plumpos batch --detach --home --nomig -j1 ${job} ::: 1 2`);
  await sh.until('plumpos ps | grep -c running', '1');
  await asRoot('umount -l ~alice/private/home; rm ~alice/hold');
  await says(sh, 'plumpos sweeps', 'home is another directory than at the submission; mount');
  await asRoot(mount);
  await resultOf(sh, number);
  t.is(await sh('ls home | xargs'), 'done.1 done.2');
});

test.serial('a sweep waits when its results, or a directory that its command names, are replaced', async (t) => {
  const sh = userShell(lab, 'others');
  await sh(`mkdir disk/named; cd disk/named; echo A >data; ${scriptFile('sim', `#!/bin/sh\n${HELD}; cat $1`)}`);
  const submit = 'plumpos batch --detach -j1 --results out ./sim $PWD/data ::: 1 2';
  const number = await sh(`touch ~/hold; cd disk/named; ${submit}`);
  await sh.until('cat disk/named/out/1/1/seq', '1');
  await sh('cd disk/named; mv out first; mkdir out; rm ~/hold');
  await says(sh, 'plumpos sweeps', 'out is another directory');
  await sh('cd disk; mv named old; cp -r old named; echo B >named/data');
  await says(sh, 'plumpos sweeps', 'named is another directory');
  await sh('cd disk; rmdir old/out; mv old/first old/out; rm -r named; mv old named');
  await resultOf(sh, number);
  t.is(await sh('cat disk/named/out/1/*/stdout | xargs'), 'A A');
});

test.serial('a sweep whose trouble has passed does not run beside eight others', async (t) => {
  const sh = userShell(lab, 'turns');
  await lab.on('n1', 'plumpos', 'ctl', 'block');
  const first = await sh('plumpos batch --detach --only n1 touch ::: ran');
  await says(sh, 'plumpos sweeps', `sweep ${first}: no member`);
  await sh(`touch ~/hold; for n in $(seq 8); do plumpos batch --detach --not n1 '${HELD}; : {}' ::: 1; done`);
  await sh.until('plumpos sweeps | grep -c running', '8');
  await lab.on('n1', 'plumpos', 'ctl', 'noblock');
  await says(sh, 'plumpos sweeps', `sweep ${first}: 8 of your other sweeps`);
  t.is(await sh('sleep 1; ls; rm ~/hold'), '');
  await resultOf(sh, first);
  await sh.until('plumpos ps --json', '[]');
});

test.serial('work waits for a member that is closed and then off, and says why', async (t) => {
  const sh = userShell(lab, 'off');
  await lab.on('n1', 'plumpos', 'ctl', 'block');
  const number = await sh('plumpos batch --detach -k --only n1 echo ::: 1 2 3');
  const id = await sh(`sbatch --parsable -w n1 -a 1-3 --wrap 'echo ran'`);
  const waited = sh.try(`timeout 240 plumpos sweeps wait ${number} 2>said`);
  await says(sh, 'cat said', `sweep ${number} waits: .*n1`);
  await lab.ok('off', 'n1');
  await says(sh, 'squeue', 'PD.*ReqNodeNotAvail');
  await sh('sbatch --wait -o other --wrap true');
  const late = await sh('sbatch --parsable -w n1 -o late --wrap true');
  await lab.ok('start', 'n1');
  // The node gets its settings back from the others.
  await says(sh, 'plumpos run --on n1 true', 'takes no guests');
  await lab.on('n1', 'plumpos', 'ctl', 'noblock');
  t.like(await waited, { status: 0 });
  for (const each of [id, late]) await completes(sh, each);
  t.deepEqual([await resultOf(sh, number), await sh('cat slurm-* | xargs')], ['1 2 3', 'ran ran ran']);
});

test.serial('jobs on silent hosts keep no free CPU idle', async (t) => {
  const sh = userShell(lab, 'idle');
  // With --now, all ten jobs of the window start on n1.
  const job = `if [ -e cut ]; then touch done.{}; else touch begun.{}; ${HELD}; fi`;
  await lab.on('n2', 'plumpos', 'ctl', 'block');
  const number = await sh(
    `touch ~/hold; PLUMPOS_NOW=1 PLUMPOS_LOST_TTL=1h plumpos batch --detach --not head '${job}' ::: $(seq 15)`,
  );
  await sh.until('ls begun.* | wc -l', '10');
  await lab.ok('cut', 'n1');
  await lab.on('n2', 'plumpos', 'ctl', 'noblock');
  await sh('touch cut');
  await sh.until('ls done.* | wc -l', '5');
  await says(sh, 'plumpos sweeps', 'do not answer');
  await lab.ok('mend');
  await sh('rm ~/hold');
  t.is(await resultOf(sh, number), '');
});

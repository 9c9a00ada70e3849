// Tests /mfs between three members in namespaces: its file operations, its rights and its failures.
import test from 'ava';
import { MfsRoom, type RoomJob } from '../../helpers/jobs/mfs-room.ts';
import { until } from '../../helpers/policy/plain-process.ts';

const [ROOT, ALICE, BOB] = [0, 1000, 1001];
const ALICES_JOB: RoomJob = { id: '0000000a', home: 'head', host: 'n1', uid: ALICE };
const BOBS_JOB: RoomJob = { id: '0000000b', home: 'head', host: 'n1', uid: BOB };
/** A job that root on n2 has started there under alice's uid. */
const NAMESAKES_JOB: RoomJob = { id: '0000000c', home: 'n2', host: 'n2', uid: ALICE };
const DENIED = /^[^\n]*Permission denied\n$/;
const SHARED = `mkdir -p /data/shared/fixed /data/shared/disk /data/shared/above/fixed && cd /data/shared
chmod 777 . fixed above above/fixed
mount -t tmpfs disk disk && echo mounted >disk/file && mkfifo -m 666 fifo && echo outside >/data/outside
echo public >public && echo fixed >fixed/file && chmod 666 fixed/file
echo private >private && chown ${ALICE} private && chmod 600 private
echo group >group && chgrp 2000 group && chmod 640 group && echo root >root && chmod 640 root`;
const REPORT = `timeout 120 sh -c 'until grep -s ^0000000a-1.fd00::3 /run/plumpos/mfs/traffic; do sleep 0.1; done'`;

let room: MfsRoom;
const waitFor = (file: string) => `until [ -e /data/${file} ]; do sleep 0.05; done`;

test.before(async (t) => {
  room = await MfsRoom.start();
  room.setJobs('head', [ALICES_JOB, BOBS_JOB]);
  room.setJobs('n2', [NAMESAKES_JOB]);
  t.is(await room.sh('head', ROOT, SHARED), '');
});

test.after.always(() => room[Symbol.asyncDispose]());

test.serial('a node shares its scratch directory, and a head nothing until its owner names directories', async (t) => {
  t.is(
    await room.sh('n1', ALICE, 'echo /mfs/*'),
    'head here home lastexec magic n1 n2 select selected\n'.replace(/\w+/g, '/mfs/$&'),
  );
  t.is(await room.sh('n1', ALICE, 'ls /mfs/n2 /mfs/head'), '/mfs/head:\n\n/mfs/n2:\nscratch\n');
  const add = [
    { path: '/data/shared', readOnly: false },
    { path: '/data/shared/fixed', readOnly: true },
    { path: '/data/shared/above/fixed', readOnly: true },
  ];
  await room.share('head', { add });
  t.is(
    await room.sh('n1', ALICE, 'cd /mfs/head; ls . data; cat data/shared/public'),
    '.:\ndata\n\ndata:\nshared\npublic\n',
  );
});

test.serial('the usual file operations work on another member', async (t) => {
  const script = `cd /mfs/n1/scratch; mkdir work; cd work; head -c 3000000 /dev/urandom >/tmp/mfs-$$; cp /tmp/mfs-$$ big
cp big /mfs/n2/scratch/; cmp /tmp/mfs-$$ /mfs/n2/scratch/big; rm /tmp/mfs-$$ /mfs/n2/scratch/big
echo one >a; echo two >>a; ln a hard; ln -s a soft; mkdir d; mv a d/b; mv d e; chmod 600 hard; truncate -s 6 hard
touch -d 2020-01-02 hard; stat -c '%n %s %a %h %u:%g %.10y' e/b; readlink soft; chown ${ALICE}:${ALICE} hard
exec 3<>gone; rm gone; echo unnamed >&3; stat -L -c %s /proc/self/fd/3
cp /bin/echo program; chmod 4755 program; stat -c %a program; ./program runs
mv hard /mfs/n2/scratch/moved; head -n 1 /mfs/n2/scratch/moved
flock big true; mkfifo fifo; seq 700 | xargs touch; ls | wc -l; cd ..; rm -r work; ls`;
  t.deepEqual((await room.sh('head', ALICE, script)).split('\n'), [
    'e/b 6 600 2 1000:1000 2020-01-02',
    'a',
    '8',
    '755',
    'runs',
    'one',
    "mkfifo: cannot create fifo 'fifo': Operation not permitted",
    '704',
    '',
  ]);
});

test.serial('appends from several members all arrive, and an open file shows them at once', async (t) => {
  await room.sh('n1', ALICE, 'umask 0; mkdir /mfs/n1/scratch/team; : >/mfs/n1/scratch/team/log');
  const append = 'exec >>/mfs/n1/scratch/team/log; for i in $(seq 300); do echo line; done';
  const read = `cd /mfs/n1/scratch/team; exec <log; cat; : >log.read; ${waitFor('written')}; tail -n 1`;
  const reader = room.sh('n2', BOB, read);
  await room.sh('n1', ROOT, 'until [ -e /mfs/n1/scratch/team/log.read ]; do sleep 0.05; done');
  await Promise.all((['head', 'n1', 'n2'] as const).map((name) => room.sh(name, ALICE, append)));
  t.is(await room.sh('head', BOB, 'cd /mfs/n1/scratch/team; uniq -c log; echo last >>log'), '    900 line\n');
  room.signal('n2', 'written');
  t.is(await reader, 'last\n');
});

test.serial('flock and fcntl locks exclude other members, and a signal ends a wait', async (t) => {
  const count = 'for i in $(seq 30); do flock count sh -c "n=\\$(cat count); echo \\$((n + 1)) >count"; done';
  const inTeam = (name: 'head' | 'n1' | 'n2', script: string) =>
    room.sh(name, ALICE, `cd /mfs/n1/scratch/team; ${script}`);
  await inTeam('head', 'umask 0; echo 0 >count');
  await Promise.all((['head', 'n1', 'n2'] as const).map((name) => inTeam(name, count)));
  t.is(await inTeam('n2', 'cat count'), '90\n');
  const lockf = (rest: string) =>
    `python3 -c 'import fcntl, os; file = open("count", "a"); fcntl.lockf(file, 2)${rest}'`;
  const holder = inTeam('head', lockf(`; os.system("touch held; ${waitFor('waited')}")`));
  const waiter = `until [ -e held ]; do sleep 0.05; done; timeout 1 ${lockf('')}; echo $?`;
  t.is(await inTeam('n2', waiter), '124\n');
  room.signal('head', 'waited');
  t.deepEqual(await Promise.all([holder, inTeam('n2', lockf('; print("free")'))]), ['', 'free\n']);
});

test.serial('a file that is being replaced can always be read', async (t) => {
  const replace =
    'for (1 .. 1500) { open F, ">new"; print F "whole"; close F; rename "new", "status" } open F, ">last"';
  const read = 'until (-e "last") { $seen{open(F, "status") ? <F> : $!}++ } print keys %seen';
  const cd = 'cd /mfs/n2/scratch; mkdir -p replaced; cd replaced';
  await room.inJob(ALICES_JOB, `${cd}; printf whole >status`);
  const readers = [1, 2].map(() => room.sh('head', ALICE, `${cd}; perl -e '${read}'`));
  t.is(await room.inJob(ALICES_JOB, `${cd}; perl -e '${replace}'`), '');
  t.deepEqual(await Promise.all(readers), ['whole', 'whole']);
});

test.serial("only alice's shell at home and her jobs have her rights in a head's directory", async (t) => {
  const read = (file: string) => `cat /mfs/head/data/shared/${file}`;
  t.is(await room.sh('head', ALICE, read('private')), 'private\n');
  t.is(await room.inJob(ALICES_JOB, `${read('private')}; ${read('group')}`), 'private\ngroup\n');
  t.regex(await room.inJob(BOBS_JOB, read('private')), DENIED);
  t.regex(await room.sh('head', BOB, read('private')), DENIED);
  for (const name of ['head', 'n2'] as const)
    for (const file of ['private', 'root']) t.regex(await room.sh(name, ROOT, read(file)), DENIED);
  t.regex(await room.sh('n2', ALICE, read('private')), DENIED, 'root on a node can take any uid');
  t.regex(await room.inJob(NAMESAKES_JOB, read('private')), DENIED, 'or start a job with it');
  t.regex(await room.inJob({ ...ALICES_JOB, host: 'n2' }, read('private')), DENIED, 'or name her job on n1');
  await room.sh('n2', ROOT, 'touch /mfs/head/data/shared/by-root');
  await room.inJob(ALICES_JOB, 'touch /mfs/head/data/shared/by-job');
  t.is(await room.sh('head', ROOT, 'stat -c %u /data/shared/by-root /data/shared/by-job'), '65534\n1000\n');
});

test.serial("alice's private file in a scratch directory is closed to everyone else", async (t) => {
  t.is(await room.inJob(ALICES_JOB, 'umask 077; echo secret >/mfs/n1/scratch/secret'), '');
  const read = 'cat /mfs/n1/scratch/secret';
  t.is(await room.sh('head', ALICE, read), 'secret\n');
  t.regex(await room.inJob(BOBS_JOB, read), DENIED);
  t.regex(await room.inJob(NAMESAKES_JOB, read), DENIED);
  t.regex(await room.sh('head', BOB, read), DENIED);
  for (const name of ['n1', 'n2'] as const)
    for (const uid of [ROOT, ALICE]) t.regex(await room.sh(name, uid, read), DENIED);
  t.regex(await room.sh('head', BOB, 'rm -f /mfs/n1/scratch/secret'), /Operation not permitted/);
  t.regex(await room.sh('n1', BOB, 'cat /mfs/.job,1000,0000000a-1,fd00::1/n1/scratch/secret'), DENIED);
});

test.serial(
  'a share shows no other directory, mount or special file, and a read-only one stays unchanged',
  async (t) => {
    const script = `cd /mfs/head/data/shared; ln -s ../outside link; cat link; cat disk/file; cat fifo
echo x >fixed/file; touch fixed/new; rm -f fixed/file; chmod 0 fixed/file; ln fixed/file hard; cat fixed/file`;
    const reasons = (await room.inJob(ALICES_JOB, script)).split('\n').map((line) => line.split(': ').at(-1));
    const readOnly = Array.from({ length: 4 }, () => 'Read-only file system');
    const absent = 'No such file or directory';
    t.deepEqual(reasons, [absent, 'Permission denied', absent, ...readOnly, 'Invalid cross-device link', 'fixed', '']);
  },
);

test.serial('a directory above a read-only share cannot be renamed', async (t) => {
  const script = 'cd /mfs/head/data/shared; mv above moved; touch moved/fixed/new above/fixed/new; ls above/fixed';
  t.regex(await room.inJob(ALICES_JOB, script), /^mv: .*busy\n.*No such file.*\n.*Read-only file system\n$/);
});

test.serial("another user's link or file in a scratch directory cannot redirect a write", async (t) => {
  const inScratch = (uid: number, script: string) => room.sh('head', uid, `cd /mfs/n2/scratch; ${script}`);
  await room.sh('head', ROOT, `echo precious >/data/own; chown ${ALICE} /data/own`);
  t.is(await inScratch(BOB, 'ln -s /data/own trap; umask 0; : >open'), '');
  t.is(await inScratch(ROOT, 'ln -s /data/own anonymous'), '');
  for (const uid of [ALICE, ROOT])
    for (const name of ['trap', 'open', 'anonymous']) t.regex(await inScratch(uid, `echo result >${name}`), DENIED);
  t.is(await inScratch(ALICE, 'cat /data/own open; readlink trap'), 'precious\n/data/own\n');
  const allowed = 'echo meant | dd of=open conv=nocreat status=none; ln -s open mine; cat mine; echo a >hers';
  t.is(await inScratch(ALICE, allowed), 'meant\n');
  t.is(await inScratch(ROOT, 'echo a >roots; echo b >roots; cat roots'), 'b\n');
  t.regex(await inScratch(BOB, 'ln hers second'), /Operation not permitted/);
});

// Selecting a member needs CAP_SYS_RESOURCE, which containers lack, so test/full/mfs tests that.
test.serial('the links depend on the process that reads them', async (t) => {
  const script = `cd /mfs; readlink here home selected lastexec 3 0x0003
cat select; echo nowhere >select
echo text >magic/scratch/temporary; cat n1/scratch/temporary; rm magic/scratch/temporary`;
  const lines = (await room.inJob(ALICES_JOB, script)).split('\n');
  t.deepEqual(lines.slice(0, 7), ['n1', 'head', 'head', 'n1', 'n2', 'n2', 'head']);
  t.regex(lines[7] ?? '', /error/);
  t.deepEqual(lines.slice(8), ['text', '']);
  t.is(await room.sh('n2', BOB, 'readlink /mfs/home'), 'n2\n');
});

test.serial("another user's denied lookup does not take a process out of its directory", async (t) => {
  await room.sh('head', ALICE, 'mkdir -m 700 /mfs/n1/scratch/own; mkdir /mfs/n1/scratch/own/inner');
  const inside = room.sh('head', ALICE, `cd /mfs/n1/scratch/own/inner; ${waitFor('tried')}; /bin/pwd`);
  t.regex(await room.sh('head', BOB, 'sleep 1.5; ls /mfs/n1/scratch/own/inner'), DENIED);
  room.signal('head', 'tried');
  t.is(await inside, '/mfs/n1/scratch/own/inner\n');
});

test.serial('a job writes on through a restart of the agent on either side', async (t) => {
  const file = '/mfs/n2/scratch/restarts';
  const script = `i=0; until [ -e /data/restarted ]; do echo $((i += 1)); done >${file}; seq $i | cmp - ${file} && echo whole`;
  const writer = room.inJob(ALICES_JOB, script);
  const restart = `until [ -s ${file} ]; do sleep 0.1; done; pid=$(cat /run/agent.pid); rm /run/agent.pid; kill -9 $pid
until [ -e /run/agent.pid ]; do sleep 0.1; done; size=$(wc -c <${file}); until [ $(wc -c <${file}) != $size ]; do :; done`;
  for (const name of ['n2', 'n1'] as const) t.is(await room.sh(name, ROOT, `exec timeout 120 sh -c '${restart}'`), '');
  t.regex(await room.sh('n1', ROOT, REPORT), /^0000000a-1 fd00::3 \d+ [1-9]\d* [1-9]\d*$/m);
  room.signal('n1', 'restarted');
  t.is(await writer, 'whole\n');
});

test.serial('an open file is closed to a job that has left its host, and when its share is removed', async (t) => {
  const write = (file: string) =>
    `exec 3>/mfs/head/data/shared/${file}; touch /mfs/head/data/shared/${file}.open
while echo x | cat >&3; do sleep 0.1; done`;
  const opened = (file: string) => room.sh('head', ROOT, waitFor(`shared/${file}.open`));
  const stale = room.inJob(BOBS_JOB, write('stale'));
  await opened('stale');
  room.setJobs('head', [ALICES_JOB, { ...BOBS_JOB, host: 'n2' }]);
  t.regex(await stale, /Permission denied/);
  const unshared = room.inJob(ALICES_JOB, write('unshared'));
  await opened('unshared');
  await room.share('head', { remove: ['/data/shared'] });
  t.regex(await unshared, /Stale file handle/);
});

test.serial('once a lock is lost with its server, the open files of its holder stay stale', async (t) => {
  const script = `cd /mfs/n1/scratch/team; exec 3<count 4>>guarded; flock 3; : >locked; ${waitFor('lost')}; echo x | cat >&4`;
  const holder = room.sh('head', ALICE, script);
  await room.sh('n1', ROOT, 'until [ -e /mfs/n1/scratch/team/locked ]; do sleep 0.05; done');
  await room.share('n1', { add: [{ path: '/data', readOnly: true }] });
  t.is(await room.sh('n2', BOB, 'flock /mfs/n1/scratch/team/count echo free'), 'free\n');
  await room.share('n1', { remove: ['/data'] });
  room.signal('head', 'lost');
  t.regex(await holder, /Stale file handle/);
});

test.serial('a dead member gives an error, delays no other, and is not seen by df', async (t) => {
  const script = `exec 3</mfs/n2/scratch/moved; ${waitFor('cut')}; cat <&3; ${waitFor('mended')}
until head -n 1 <&3 2>/dev/null; do sleep 0.2; done`;
  const holder = room.sh('head', ALICE, script);
  await room.sh('head', ROOT, 'until ls -l /proc/[0-9]*/fd 2>&1 | grep -q scratch/moved; do sleep 0.1; done');
  await room.setCable('n2', 'down');
  room.signal('head', 'cut');
  const newcomer = room.sh('head', BOB, 'ls /mfs/n2/scratch');
  t.is(await room.sh('head', BOB, 'ls -l /mfs >/dev/null; df 2>/dev/null | grep -c mfs$; ls /mfs/n1'), '0\nscratch\n');
  t.regex(await newcomer, /Host is down/);
  t.regex(await room.sh('head', ALICE, 'ls /mfs/n2/scratch/absent'), /Host is down/);
  await room.setCable('n2', 'up');
  room.signal('head', 'mended');
  t.regex(await holder, /^cat: .*Host is down\n(.*\n)?one\n$/, 'the open file works again');
});

test.serial('a connection that does not follow the protocol is closed, and the server goes on', async (t) => {
  const send = (bytes: string) => `bash --norc -c 'exec 3<>/dev/tcp/fd00::2/7906; ${bytes}; cat <&3 2>&1 | wc -c'`;
  t.is(await room.sh('n2', ROOT, send('echo user root >&3')), '48\n', 'a refusal');
  const garbage = 'echo "user 5 5 " >&3; head -c 48 <&3 >/dev/null; printf %040d 0 >&3';
  t.is(await room.sh('n2', ROOT, send(garbage)), '0\n');
  t.is(await room.sh('n2', BOB, 'ls /mfs/n1'), 'scratch\n');
  t.notRegex(room.log, /"level":"error"/);
});

test.serial('a server process that crashes is logged, and its client connects again', async (t) => {
  t.is(await room.sh('n2', BOB, 'ls /mfs/n1'), 'scratch\n');
  // A sanitized server would catch SIGSEGV and report it.
  await room.sh(
    'n1',
    ROOT,
    'for pid in $(pidof mfs homefs); do grep -qz ^share$ /proc/$pid/cmdline && kill -ABRT $pid; done',
  );
  t.is(await room.sh('n2', BOB, 'until ls /mfs/n1 2>/dev/null; do sleep 0.2; done'), 'scratch\n');
  await until('the crash is logged', () => /server process has crashed.*SIGABRT/.test(room.log));
});

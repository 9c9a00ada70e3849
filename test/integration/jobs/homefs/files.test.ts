// Files behave through homefs as on a local disk, also when two hosts and home use them together.
import test from 'ava';
import { HomefsRig, type Host } from '../../../helpers/jobs/homefs-rig.ts';

const rig = await HomefsRig.open();
const one = await rig.addHost({ one: 'home' });
await rig.addHost({ two: 'home' });
test.after.always(() => rig[Symbol.asyncDispose]());

/** Runs a script in which $H, $A and $B are one new directory at home and on the two hosts. */
const inViews = (name: string, script: string) =>
  rig.sh(`mkdir -p home/${name}; H=$PWD/home/${name} A=$PWD/one/${name} B=$PWD/two/${name}; ${script}`);

async function withDelay(host: Host, work: () => Promise<string>): Promise<string> {
  host.link.delayMs = 5;
  return await work().finally(() => (host.link.delayMs = 0));
}

test.serial('appends from two hosts and from home keep every line whole', async (t) => {
  const append = 'for i in $(seq 500); do printf "%0900d\\n" $i; done >>$view/log';
  const script = `for view in $H $A $B; do ${append} & done; wait; awk 'length == 900' $H/log | wc -l`;
  t.is(await inViews('append', script), '1500\n');
});

test.serial('an open sees what home has just changed, although the invalidation is still under way', async (t) => {
  const changes = ['echo $i >$H/f', 'echo $i >$H/new; mv $H/new $H/f', 'rm $H/f; echo $i >$H/f'];
  const check = changes.map((change) => `((i++)); ${change}; read x <$A/f; [ $x = $i ] || echo "stale $i";`).join('');
  t.is(await withDelay(one, () => inViews('fresh', `for round in {1..20}; do ${check} done`)), '');
});

test.serial('a file that home keeps replacing can always be opened', async (t) => {
  const replace = 'while [ ! -e $H/stop ]; do echo text >$H/new; mv $H/new $H/f; done';
  const script = `echo text >$H/f; ${replace} & for i in {1..100}; do cat $A/f; done | uniq -c; : >$H/stop; wait`;
  t.regex(await withDelay(one, () => inViews('replaced', script)), /^ +100 text\n$/);
});

test.serial('after a barrier a host sees what home has written through a mapping that it still has', async (t) => {
  const program = `import mmap, os, sys
memory = mmap.mmap(os.open(sys.argv[1], os.O_RDWR), 0)
for letter in b'abc':
    memory[0] = letter
    os.statvfs(sys.argv[2])
    print(open(sys.argv[2]).read(), open(sys.argv[2]).read())`;
  t.is(await inViews('mapped', `printf x >$H/f; python3 -c "${program}" $H/f $A/f`), 'a a\nb b\nc c\n');
});

test.serial('a deleted or replaced file stays open, and its directory can be removed', async (t) => {
  const script = `mkdir $A/d; echo old >$A/d/f; echo gone >$A/d/g; exec 3<$A/d/f 4<$A/d/g
    echo new >$H/d/n; mv $H/d/n $H/d/f; rm -r $A/d; cat <&3; cat /dev/fd/4; ls -A $H`;
  t.is(await inViews('deleted', script), 'old\ngone\n');
});

test.serial('programs that a host has written run at home after a barrier, and on the other host', async (t) => {
  const script =
    'for i in {1..40}; do cp /bin/true $A/$i; done; stat -f $A >/dev/null; for i in {1..40}; do $H/$i && $B/$i; done';
  t.is(await inViews('programs', script), '');
});

test.serial('owners, the last of 41 groups and extended attributes are those of home', async (t) => {
  await rig.asRoot('echo shared >home/group; chown 4242:5039 home/group; chmod 640 home/group');
  const attribute = `import os; os.setxattr('one/own', 'user.a', b'1'); print(os.getxattr('two/own', 'user.a'))`;
  const script = `stat -c %u:%g one/group; cat one/group; : >one/own; python3 -c "${attribute}"`;
  t.is(await rig.sh(script), "4242:5039\nshared\nb'1'\n");
});

test.serial("another user's file can be read through an overlay, as in a trial restore", async (t) => {
  await rig.asRoot(`mkdir -p home/lower empty overlay; echo foreign >home/lower/f; chown 4242 home/lower/f
    mount -t overlay -o lowerdir=one/lower:empty overlay overlay`);
  t.is(await rig.sh('cat overlay/f'), 'foreign\n');
  t.regex(await rig.sh('dd if=one/lower/f iflag=noatime'), /Operation not permitted/);
});

for (const kind of ['flock', 'lockf'])
  test.serial(`${kind} protects a counter that two hosts and home share`, async (t) => {
    const count = `for view in $H $A $A $B; do python3 fixtures/locks.py ${kind} $view/n & done; wait`;
    t.is(await inViews(kind, `echo 0 >$H/n; ${count}; echo $(cat $H/n)`), '400\n');
  });

test.serial("a process's fcntl locks do not exclude each other, and end with any close", async (t) => {
  t.is(await inViews('posix', 'python3 fixtures/locks.py posix-rules $A/f'), 'held\nreleased by any close\n');
});

test.serial('the creator of a file gets its first flock, although a rival on any member tries it', async (t) => {
  const pairs = ['$H $A', '$A $H', '$A $B', '$A $A'];
  const race = 'race() { RIVAL=$3 python3 fixtures/locks.py create-and-lock $2/$1; }';
  const script = [race, ...pairs.map((views, index) => `race ${index} ${views}`)].join('; ');
  t.is(await inViews('first', script), 'locked\n'.repeat(pairs.length));
});

test.serial('the first flock of a file fails for its creator while a rival keeps the lock', async (t) => {
  const script = 'exec 8>$A/f 9<$H/f; flock 9; flock -n 8 || echo refused; : >$H/g; flock -n $A/g echo unused';
  t.is(await inViews('kept', script), 'refused\nunused\n');
});

test.serial('a signal ends the wait for a lock that a program at home holds', async (t) => {
  t.is(await inViews('signal', 'flock -o $H/f python3 fixtures/locks.py interrupted $A/f'), 'interrupted\n');
});

test.serial('two hosts and home take turns with a SQLite database in WAL mode, and lose no row', async (t) => {
  const run = 'python3 fixtures/locks.py';
  const script = `${run} create $H/x; for view in $H $A $A $B; do ${run} insert $view/x & done; wait; ${run} check $H/x`;
  t.is(await inViews('wal', script), 'wal\nok 120\n');
});

test.serial('a host that takes over a database can map all of its shared memory while others open it', async (t) => {
  t.is(await inViews('grown', ': >$H/x-shm; H=$H python3 fixtures/locks.py map-grown $A/x-shm'), '0\n');
});

test.serial('a host that takes over a database sees what home has added to the log that it has open', async (t) => {
  // The dirty pages make the invalidation slow, and the mapping shows the cache without asking home.
  const program = `import fcntl, mmap, os, sys
home, host = sys.argv[1:]
shared = os.open(host + '-shm', os.O_RDWR | os.O_CREAT)
log = mmap.mmap(os.open(host + '-wal', os.O_RDWR), 0)
log[:-4096] = log[4096:]
os.pwrite(os.open(home + '-wal', os.O_WRONLY), b'row', len(log) - 3)
fcntl.lockf(shared, fcntl.LOCK_SH, 1, 128)
print(log[-3:])`;
  const script = `truncate -s 256K $H/x-wal; python3 -c "${program}" $H/x $A/x`;
  t.is(await withDelay(one, () => inViews('log', script)), "b'row'\n");
});

test.serial('a host that closes a database sees what home has done to its shared memory meanwhile', async (t) => {
  const program = `import fcntl, os, sys
home, host = sys.argv[1:]
with open(host, 'r+') as file:
    fcntl.lockf(file, fcntl.LOCK_SH, 1, 128)
    os.stat(host)
    os.chmod(home, 0o600)
    os.statvfs(host)
os.statvfs(host)
print(oct(os.stat(host).st_mode))`;
  t.is(await inViews('closed', `: >$H/x-shm; python3 -c "${program}" $H/x-shm $A/x-shm`), '0o100600\n');
});

test.serial('no server or client has reported an error', (t) => t.is(rig.log, ''));

// What a host's programs notice when home changes a file that they are using.
import { renameSync } from 'node:fs';
import test from 'ava';
import { HomefsRig } from '../../../helpers/jobs/homefs-rig.ts';

const rig = await HomefsRig.open();
await rig.useExt4();
const { link, server } = await rig.addHost({ one: 'home' });
await rig.addHost({ two: 'home' });
test.after.always(() => rig[Symbol.asyncDispose]());

/** Runs a script in which $H, $A and $B are one new directory at home and on the two hosts. */
const inViews = (name: string, script: string) =>
  rig.sh(`mkdir -p home/${name}; H=$PWD/home/${name} A=$PWD/one/${name} B=$PWD/two/${name}
    barrier() { stat -f $A >/dev/null; }; ${script}`);

async function bytesFromHome(script: string): Promise<number> {
  link.bytesFromHome = 0;
  const output = await rig.sh(script);
  if (output !== '') throw new Error(output);
  return link.bytesFromHome;
}

test.serial("a host keeps the user's files from job to job, until home writes one through a mapping", async (t) => {
  await rig.sh('head -c 4M /dev/zero >home/kept; cat one/kept >/dev/null');
  t.true((await bytesFromHome('stat -f one >/dev/null; cmp one/kept home/kept')) < 400_000);
  const program = `import mmap, os
memory = mmap.mmap(os.open('home/kept', os.O_RDWR), 0)
for value in 1, 2, 3:
    memory[3_000_000] = value
    print(open('one/kept', 'rb').read()[3_000_000])`;
  t.is(await rig.sh(`python3 -c "${program}"`), '1\n2\n3\n');
});

test.serial('a write through a mapping is seen although the file has been quiet for long', async (t) => {
  const program = `import mmap, os, time
memory = mmap.mmap(os.open('home/quiet', os.O_RDWR), 0)
for _ in range(38):
    memory[0] = 1
    if time.time() < os.stat('home/quiet').st_ctime + 37:
        time.sleep(1)
for value in 2, 3, 4:
    for _ in range(3):
        open('one/quiet', 'rb').read()
    memory[0] = value
    print(open('one/quiet', 'rb').read()[0])`;
  t.is(await rig.sh(`head -c 1M /dev/zero >home/quiet; python3 -c "${program}"`), '2\n3\n4\n');
});

test.serial('a copy within a volume is made at home', async (t) => {
  await rig.sh('head -c 20M /dev/urandom >home/original');
  t.true((await bytesFromHome('cp one/original one/copy; cmp home/original home/copy')) < 100_000);
  t.is(await rig.sh('cmp home/original one/copy'), '');
});

test.serial('appends of a million bytes from two hosts stay whole', async (t) => {
  const program = `import os, sys
fd = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND | os.O_CREAT)
for _ in range(20):
    os.write(fd, sys.argv[2].encode() * 999_999 + b'\\n')`;
  const script = `python3 -c "${program}" $A/log a & python3 -c "${program}" $B/log b; wait; tr -s ab <$H/log | sort | uniq -c`;
  t.regex(await inViews('appends', script), /^ +20 a\n +20 b\n$/);
});

for (const copy of ['cp f copy', 'tar -cS f | tar -xO >copy'])
  test.serial(`${copy} gets what the same host has written through a mapping`, async (t) => {
    const program = `import mmap, os
witness, memory = (mmap.mmap(os.open(name, os.O_RDWR), 0) for name in ('witness', 'f'))
witness[:6] = b'synced'
memory[4_000_000:4_000_004] = b'data'
print(flush=True)
input()`;
    // The page must stay dirty during the copy. Without a minimum share of the cache, Linux 6.12 writes it after 5 s.
    await rig.asRoot('echo 1 >/sys/class/bdi/$(mountpoint -d one)/min_ratio');
    // A child of the program would close the file, which writes the mapping home.
    const script = `cd $A; rm -f f witness; truncate -s 8M $H/f $H/witness; stat f >/dev/null; coproc python3 -c "${program}"
      read <&\${COPROC[0]}; ${copy}; grep -ao synced $H/witness; echo >&\${COPROC[1]}; wait; tr -d '\\0' <copy`;
    // A sync(2) anywhere on this machine cleans the page too, so only a run with a dirty witness counts.
    let output = await inViews('mapped', script);
    for (let run = 1; run < 10 && output.includes('synced'); run++) output = await inViews('mapped', script);
    t.is(output, 'data');
  });

test.serial("the calls of dotlockfile leave the next owner's lock alone, and still break a stale one", async (t) => {
  const program = `import contextlib, os, sys
def change_at_home(command):
    os.system(command + ' $H/lock; stat -f . >/dev/null')
def remove():
    with contextlib.suppress(FileNotFoundError):
        os.unlink('lock')
    print('kept' if os.path.exists('$H/lock') else 'removed', end=' ')
open(sys.argv[1], 'x').close()
change_at_home('touch'); os.lstat('lock')
change_at_home('rm'); assert not os.path.exists('lock')
change_at_home('touch'); remove()
change_at_home('rm -f'); assert not os.path.exists('lock')
change_at_home('touch'); open('lock').close(); remove()`;
  t.is(await inViews('dot-lock', `cd $A; python3 -c "${program}" .lk04711chead`), 'kept removed ');
  t.is(await inViews('dot-lock', `cd $A; python3 -c "${program}" other`), 'removed removed ');
});

test.serial('a running program continues when home overwrites it, and the next start runs the new one', async (t) => {
  const script = `cp /bin/bash $H/program; cat $A/program >/dev/null; export H A
    $A/program -c 'cp /bin/echo $H/program; stat -f $A >/dev/null; $A/program new; declare -A x=([a]=old); echo \${x[a]}'`;
  t.is(await inViews('program', script), 'new\nold\n');
});

test.serial('a working directory follows a rename at home', async (t) => {
  const script = `mkdir -p $H/active/run $H/kept; cd $A/active/run; mv $H/active/run $H/kept; barrier
    : >../summary; readlink /proc/self/cwd | sed "s|$A||"; ls $H/kept`;
  t.is(await inViews('directory', script), '/kept/run\nrun\nsummary\n');
});

test.serial('a working directory keeps its path through quick renames and a closed parent', async (t) => {
  const renames = `python3 -c "import os; [os.rename('$H/p/%d' % n, '$H/p/%d' % (n + 1)) for n in range($i, $i + 2)]"`;
  const script = `mkdir -p $H/p/0; cd $A/p/0; for i in 0 2 4 6 8; do (cd /; ${renames}); barrier; readlink /proc/self/cwd; done
    chmod 600 $A/p; chmod 755 $A/p; barrier; readlink /proc/self/cwd`;
  t.regex(await inViews('twice', `{ ${script}; } | sed 's|.*/||' | xargs`), /^2 4 6 8 10 10\n$/);
});

test.serial('every kind of name can be created in directories that home has just renamed', async (t) => {
  const script = `mkdir -p $H/{run,out,kept}; ls $A/out; cd $A/run; mv $H/{run,out} $H/kept; barrier
    mkdir d; : >f; ln f hard; ln -s f soft; cat soft; mkfifo fifo; mv f ../out/f
    python3 -c "import socket; socket.socket(socket.AF_UNIX).bind('socket')"; cd $H/kept; echo */*`;
  t.is(await inViews('created', script), 'out/f run/d run/fifo run/hard run/socket run/soft\n');
});

for (const [title, step] of Object.entries({
  'after a failed lookup in the old one': "os.path.exists('f2'); os.path.exists('nothing'); path = a + '/current/'",
  'by way of chdir': "os.chdir(a + '/current'); path = ''",
}))
  test.serial(`a task reads and creates in a directory that home has just replaced, ${title}`, async (t) => {
    const program = `import os, sys
for round in range(3):
    h, a = (f'{top}/{round}' for top in sys.argv[1:])
    for name, files in ('current', ['f']), ('next', ['f', 'f2']):
        os.makedirs(f'{h}/{name}')
        [open(f'{h}/{name}/{file}', 'w').write(name) for file in files]
    os.chdir(a + '/current'); open('f').read(); os.statvfs(a)
    os.rename(h + '/current', h + '/old'); os.rename(h + '/next', h + '/current')
    ${step}
    print(open(path + 'f').read(), open(path + 'out', 'w').close() or os.path.exists(h + '/current/out'))`;
    link.delayMs = 20;
    t.teardown(() => void (link.delayMs = 0));
    t.is(await inViews(title.slice(0, 2), `python3 -c "${program}" $H $A`), 'next True\n'.repeat(3));
  });

const FUSE_OPEN = 14;

/** The host has cached a/b and a/b/c, and home has just replaced a/b by a directory with a further file. */
const afterReplacement = (step: string) => `import os, sys
h, a = sys.argv[1:]
for name in 'a/b/c', 'next/c', 'last/b/c':
    os.makedirs(f'{h}/{name}')
for name in 'next', 'last/b':
    open(f'{h}/{name}/c/new', 'w').write(name)
os.statvfs(a); os.stat(a + '/a/b/c')
os.rename(h + '/a/b', h + '/old'); os.rename(h + '/next', h + '/a/b')
${step}
print(open(a + '/a/b/c/new').read())`;

for (const [index, name] of ['a', 'a/b/c'].entries())
  test.serial(`an open succeeds although home replaces ${name} during its second attempt`, async (t) => {
    const home = `/proc/${server.pid}/root${rig.directory}/home/second${index}`;
    let changes = 0;
    link.requests = [];
    link.delayMs = 100;
    link.jitterMs = () => {
      if (link.requests.includes(FUSE_OPEN) && changes++ === 0) renameSync(`${home}/${name}`, `${home}/gone`);
      return 0;
    };
    t.teardown(() => void Object.assign(link, { delayMs: 0, jitterMs: undefined }));
    t.is(await inViews(`second${index}`, `python3 -c "${afterReplacement('')}" $H $A`), 'next\n');
    t.true(changes > 0);
  });

test.serial('an open after a repeated stat does not pass for its second attempt', async (t) => {
  const step = "os.stat(a + '/a/b/c/new'); os.rename(h + '/a', h + '/gone'); os.rename(h + '/last', h + '/a')";
  link.delayMs = 100;
  t.teardown(() => void (link.delayMs = 0));
  t.is(await inViews('repeated', `python3 -c "${afterReplacement(step)}" $H $A`), 'last/b\n');
});

const THROUGH_LINK = "os.symlink('v', h + '/old'); os.stat(a + '/old/d')";
const FAILED_MKDIR = "os.makedirs(h + '/old/d')\ntry: os.mkdir(a + '/old/d')\nexcept OSError: os.stat(a + '/v/d')";

for (const [index, [title, cached, step]] of [
  ['a stat through a new link', 'v', THROUGH_LINK],
  ['a stat through a new link to a cached directory', 'v/d', THROUGH_LINK],
  ['a mkdir that has failed', 'v', FAILED_MKDIR],
].entries())
  test.serial(`an open sees a replaced directory after ${title}`, async (t) => {
    const program = `import os, sys
h, a = sys.argv[1:]
for name in 'old', 'v/d/e', 'next/d/e':
    os.makedirs(f'{h}/{name}')
    open(f'{h}/{name}/f', 'w').write(name)
os.statvfs(a); os.stat(a + '/old/f'); os.stat(a + '/${cached}')
os.rename(h + '/old', h + '/gone')
${step}
os.rename(h + '/v', h + '/gone2'); os.rename(h + '/next', h + '/v')
print(open(a + '/v/d/e/f').read())`;
    link.delayMs = 50;
    t.teardown(() => void (link.delayMs = 0));
    t.is(await inViews(`later${index}`, `python3 -c "${program}" $H $A`), 'next/d/e\n');
  });

test.serial('after a barrier, fchdir enters a directory that home has just replaced', async (t) => {
  const script = `mkdir $H/current $H/next; ls $A/current; mv $H/current $H/old; mv $H/next $H/current; barrier
    python3 -c "import os; os.fchdir(os.open('$A/old', os.O_PATH)); print(os.path.basename(os.getcwd()))"`;
  t.is(await inViews('entered', script), 'old\n');
});

test.serial('several tasks follow a link at once in a directory that home has replaced and removed', async (t) => {
  const round = `for name in current next; do mkdir -p $H/$i/$name; echo $name >$H/$i/$name/f; ln -s f $H/$i/$name/link; done
    cat $A/$i/current/link >/dev/null
    python3 -c "import os, shutil; os.chdir('$H/$i'); os.rename('current', 'old'); os.rename('next', 'current')
shutil.rmtree('old'); os.fork(); os.fork(); os.write(1, open('$A/$i/current/link', 'rb').read())" | cat`;
  link.delayMs = 30;
  t.teardown(() => void (link.delayMs = 0));
  t.is(await inViews('links', `for i in 1 2 3; do ${round}; done`), 'next\n'.repeat(12));
});

test.serial('a running program goes on when home only touches it', async (t) => {
  const script = `cp /bin/bash $H/program; export H A
    $A/program -c 'touch -m -d @1000 $H/program; stat -f $A >/dev/null; cmp /proc/$$/exe /bin/bash && echo same'`;
  t.is(await inViews('touch', script), 'same\n');
});

test.serial('an open file follows a rename at home, and a new file can take its name', async (t) => {
  const script = `mkdir $H/old; exec 3>>$A/log; mv $H/log $H/old/log.1; echo new >$H/log; barrier
    echo line >&3; readlink /proc/self/fd/3 | sed "s|$A||"; cat $A/log $A/old/log.1`;
  t.is(await inViews('file', script), '/old/log.1\nnew\nline\n');
});

test.serial('a host removes nothing from a directory that home has just replaced', async (t) => {
  const round = `mkdir -p $H/$i/{current,next}; touch $H/$i/{current,next}/f; cat $A/$i/current/f
    mv $H/$i/current $H/$i/old; mv $H/$i/next $H/$i/current; rm $A/$i/current/f`;
  link.delayMs = 20;
  t.teardown(() => void (link.delayMs = 0));
  t.is(await inViews('removed', `for i in 1 2 3; do ${round}; done; cd $H; echo */*/f`), '1/old/f 2/old/f 3/old/f\n');
});

test.serial("a host sees a change of only a directory's mtime", async (t) => {
  const script = 'mkdir $H/d; stat $A/d >/dev/null; touch -m -d @1000 $H/d; barrier; stat -c %Y $A/d';
  t.is(await inViews('touched', script), '1000\n');
});

test.serial('tasks on two hosts install one file at the same time, and none hangs', async (t) => {
  const loop = 'for i in {1..300}; do install -m 644 $view/helper $view/d/helper 2>/dev/null; done';
  const script = `mkdir $H/d; echo text >$H/helper; for view in $A $A $B; do ${loop} & done; wait; cat $A/helper`;
  t.is(await inViews('installed', script), 'text\n');
});

test.serial('the positions in a large directory fit a 32-bit program, and every name is listed once', async (t) => {
  const program = `import ctypes, os, struct, sys
fd, buffer, names, positions = os.open(sys.argv[1], os.O_RDONLY), ctypes.create_string_buffer(4096), [], []
while length := ctypes.CDLL(None).syscall(217, fd, buffer, 4096):
    at = 0
    while at < length:
        position, size = struct.unpack_from('qH', buffer, at + 8)
        names.append(buffer.raw[at + 19:at + size].split(b'\\0')[0])
        positions.append(position)
        at += size
print(len(names), len(set(names)), sum(position >= 2 ** 31 for position in positions) <= 1)`;
  t.is(await inViews('listed', `(cd $H; touch {1..2000}); python3 -c "${program}" $A`), '2002 2002 True\n');
});

test.serial('no server or client has reported an error', (t) => t.is(rig.log, ''));

// Without watches, the server finds the renames only when a task is already inside the old directory.
test.serial('a link is not followed in a directory that home has moved out of its replaced parent', async (t) => {
  await using unwatched = await HomefsRig.open();
  await unwatched.pretend('fs/inotify/max_user_watches', 0);
  await unwatched.addHost({ host: 'home' });
  const program = `import collections, os
def build(path, text):
    os.makedirs(path)
    with open(path + '/f', 'w') as file:
        file.write(text)
    os.symlink('f', path + '/link')
seen = collections.Counter()
for tree in range(300):
    home, link = f'home/{tree}', f'host/{tree}/a/b/link'
    build(home + '/a/b', 'old')
    open(link).close()
    os.rename(home + '/a/b', home + '/old-b')
    os.rmdir(home + '/a')
    build(home + '/a/b', 'new')
    seen[open(link).read()] += 1
print(dict(seen))`;
  t.is(await unwatched.sh(`python3 -c "${program}"`), "{'new': 300}\n");
});

// Real jobs on homefs: the deputy, the agent's home and host, the shim, the server and the client, on one machine.
import { readFileSync } from 'node:fs';
import test from 'ava';
import { HomeRig } from '../../../helpers/jobs/home-room.ts';

const rig = await HomeRig.open({}, undefined, { homefs: true });
test.after.always(() => rig[Symbol.asyncDispose]());

async function output(script: string, uid?: number): Promise<string> {
  return String((await rig.sh(`exec 2>&1; ${script}`, uid === undefined ? {} : { uid })).stdout);
}

const serverPid = (): number => JSON.parse(readFileSync(rig.path('run/file-servers.json'), 'utf8'))[0].process.pid;
const clientPids = () => output('cat /run/plumpos/files/*/client.json | grep -o \'"pid":[0-9]*\' | cut -d : -f 2', 0);

test.serial("a job has home's files through homefs, without devices or set-user-ID programs", async (t) => {
  t.regex(await output("plumpos run -- grep ' / ' /proc/self/mounts"), /^plumpos-home \/ fuse.homefs rw,nosuid,nodev/);
});

test.serial('jobs and home append to one file without losing a line', async (t) => {
  const lines = 'for i in $(seq 200); do echo $0 $i >>shared; done';
  const script = `for job in a b c; do plumpos run -- sh -c '${lines}' $job & done; sh -c '${lines}' home; wait
    sort -u shared | wc -l`;
  t.regex(await output(script), /^800$/m);
});

test.serial('home can run the programs that a job has just written', async (t) => {
  const script = `plumpos run -- sh -c 'for i in $(seq 40); do cp /bin/true program$i; done'
    for i in $(seq 40); do ./program$i; done; echo done`;
  t.is(await output(script), 'done\n');
});

test.serial('a job that needs more of a program that home has overwritten ends with 125 and the reason', async (t) => {
  const script = `cat >late.c <<'END'
#include <stdio.h>
#include <unistd.h>
const char table[64 << 20] = { 1 };
int main(void) { fclose(fopen("started", "w")); while (access("go", F_OK)) usleep(50000); return *(volatile const char *)(table + (32 << 20)); }
END
    gcc -o late late.c; plumpos run -- ./late & until [ -e started ]; do sleep 0.05; done
    dd if=/bin/true of=late conv=notrunc status=none; : >go; wait $!; echo $?`;
  t.regex(await output(script), /^plumpos run: \S*\/late was overwritten while the job was running it\n125\n$/);
});

test.serial('a job and home see what the other has written through a mapping', async (t) => {
  const script = `head -c 4096 /dev/zero >mapped; python3 - <<'END'
import mmap, subprocess
file = open('mapped', 'r+b')
memory = mmap.mmap(file.fileno(), 0)
job = 'import mmap, os; m = mmap.mmap(fd := os.open("mapped", os.O_RDWR), 0); os.close(fd); m[1] = m[0] + 1; os._exit(0)'
for value in 10, 20, 30:
    memory[0] = value
    subprocess.run(['plumpos', 'run', '--', 'python3', '-c', job], stdin=subprocess.DEVNULL, check=True)
    print(memory[1])
END`;
  t.is(await output(script), '11\n21\n31\n');
});

test.serial('a job whose host lacks the memory to merge a page exits with 1 and names the file', async (t) => {
  await output('plumpos run -- true');
  const inClient = `nsenter -m -t ${Number(await clientPids())}`;
  const shrink = `echo 'MemAvailable: 4096 kB' >meminfo; ${inClient} mount --bind $PWD/meminfo /proc/meminfo`;
  // Another job maps the file later, so the kernel writes the page through that job's handle.
  const program = `import mmap, os, sys, time
def meet(own, other):
    open(own, 'w').close()
    while not os.path.exists(other): time.sleep(0.02)
memory = mmap.mmap(os.open('rows', os.O_RDWR), 0)
if sys.argv[1] == 'writer':
    meet('first', 'shrunk'); time.sleep(1.1); memory[::4096]; meet('read', 'changed'); memory[4093:4099] = b'writer'
elif sys.argv[1] == 'idle':
    meet('second', 'ended')
else:
    meet('third', 'read'); memory[:4] = b'home'; meet('changed', 'ended')`;
  const jobs = output(`yes .. | tr '\\n' - | head -c 8M >rows; program="${program}"
    plumpos run -- python3 -c "$program" writer & writer=$!; until [ -e first ]; do sleep 0.05; done
    plumpos run -- python3 -c "$program" idle 2>/dev/null & python3 -c "$program" home &
    wait $writer; echo $?; : >ended; wait; tr -d .- <rows`);
  await output(`until [ -e second ]; do sleep 0.05; done; ${shrink}; : >shrunk`, 0);
  const result = await jobs;
  await output(`${inClient} umount -l /proc/meminfo`, 0);
  t.regex(
    result,
    /^plumpos run: could not write all output of the job: \S*\/rows: another PC has changed .*\n1\nhometer$/,
  );
});

test.serial('of two jobs on a full disk, the one that lost a write exits with 1 and names the file', async (t) => {
  await output('mkdir small; mount -t tmpfs -o size=64k,mode=777 small small', 0);
  const script = `plumpos run -- sh -c 'exec 3>small/kept; echo 1 >&3; until [ -e go ]; do sleep 0.05; done; echo 2 >&3' & other=$!
    until [ -s small/kept ]; do sleep 0.05; done
    plumpos run -- sh -c 'head -c 100000 /dev/zero >small/big 2>/dev/null; true'; echo $?
    touch go; wait $other; echo $?; cat small/kept`;
  const message = `plumpos run: could not write all output of the job: ${rig.path('work-here')}/small/big: No space left on device`;
  t.is(await output(script), `${message}\n1\n0\n1\n2\n`);
});

test.serial('a job that has lost a write publishes nothing, and removes only what is its own', async (t) => {
  const job = `mkdir lock $TMPDIR/work; echo $$ >lock/pid; : >empty; seq 1000 | tee $TMPDIR/work/own >made
    sed -i s/1/2/ $TMPDIR/edited; exec 3>>log; echo lost >../small/cut; exec 4>&2 2>/dev/null
    mv ../small/cut ../small/result; ln input hard; ln -s input soft; mkdir directory; touch new; echo late >&3
    (: >input); truncate -s 1 input; chmod 0 input; touch marker; cp input log; rm input marker made $TMPDIR/edited
    rm -r ../small/cut lock empty $TMPDIR/work; echo words >&4; exit 0`;
  const script = `mkdir -p fenced/tmp; cd fenced; echo input | tee input >tmp/edited; touch -d @0 marker
    TMPDIR=$PWD/tmp plumpos run -- sh -c '${job}' 2>err; echo $?
    echo * tmp/* ../small/*; cat input log; stat -c %Y marker; sed 's/:.*:/:/' err`;
  const names = 'err input log made marker tmp tmp/edited ../small/big ../small/kept';
  t.is(await output(script), `1\n${names}\ninput\n0\nwords\nplumpos run: No space left on device\n`);
});

for (const [change, call] of [
  ['rename it', "os.rename('small/part', 'small/whole')"],
  ['link it', "os.link('small/part', 'small/whole')"],
  ['remove its input', "os.unlink('source')"],
  ['point to it', "os.symlink('part', 'small/whole')"],
  ['mark it as done with a file', "open('small/whole', 'w')"],
  ['mark it as done with a directory', "os.mkdir('small/whole')"],
])
  test.serial(`a job whose mapped output does not fit on the disk cannot ${change}`, async (t) => {
    const program = `import mmap, os
os.ftruncate(fd := os.open('small/part', os.O_RDWR | os.O_CREAT), 200000); cells = mmap.mmap(fd, 0); os.close(fd)
cells[:] = b'x' * 200000; ${call}`;
    const script = `: >source; plumpos run -- python3 -c "${program}" 2>err; echo $?; tail -n 1 err
      rm small/part; ls source small/whole 2>/dev/null`;
    t.regex(await output(script), /^1\nplumpos run: .*\/small\/part: No space left on device\nsource\n$/);
  });

test.serial("a mapped output is whole at home when it gets its name, also beside another job's stores", async (t) => {
  const program = `import mmap, os, sys, time
def mapped(name, size):
    os.ftruncate(fd := os.open(name, os.O_RDWR | os.O_CREAT), size); return mmap.mmap(fd, 0)
def wait(name):
    while not os.path.exists(name): time.sleep(0.01)
if sys.argv[1] == 'neighbour':
    cells = mapped('large', 8 << 20)
    while not os.path.exists('seen9'): cells[:] = os.urandom(1) * len(cells); open('dirty', 'w').close(); time.sleep(0.05)
for round in range(10):
    if sys.argv[1] == 'writer':
        wait('dirty'); cells = mapped('part', 99999); cells[:] = b'x' * 99999; os.rename('part', f'whole{round}'); wait(f'seen{round}')
    if sys.argv[1] == 'home':
        wait(f'whole{round}'); print(open(f'whole{round}').read().count('x')); open(f'seen{round}', 'w').close()`;
  const script = `mkdir beside; cd beside; program="${program}"
    for role in neighbour writer; do plumpos run -- python3 -c "$program" $role & done
    python3 -c "$program" home | uniq; wait`;
  t.is(await output(script), '99999\n');
});

test.serial('jobs that lose a write before or under a mkdir lock keep no other job from that lock', async (t) => {
  const job = `[ $0 = 1 ] && echo lost >small/$0; until mkdir lock 2>/dev/null; do sleep 0.02; done
    [ $0 = 2 ] && echo lost >small/$0; echo $0 >>counted; rmdir lock`;
  const script = `: >counted; for n in 1 2 3 4; do timeout 60 plumpos run -- sh -c '${job}' $n 2>/dev/null & pids="$pids $!"; done
    for pid in $pids; do wait $pid; echo $?; done; sort counted | xargs`;
  t.is(await output(script), 'Terminated\n143\n1\n0\n0\n3 4\n');
});

test.serial('a job that has lost a write and retries is terminated, and publishes no link', async (t) => {
  const job = 'echo lost >small/cut; until ln -s small/cut latest 2>/dev/null; do sleep 0.1; done';
  const said = await output(`timeout -s KILL 60 plumpos run -- sh -c '${job}'; echo $?; ls latest`);
  t.regex(said, /small\/cut: No space left on device\nTerminated\n143\n.*No such file/);
});

test.serial('a job that has lost a write does not fail another one that maps the same file', async (t) => {
  const program = `import mmap, os, sys, time
memory = mmap.mmap(os.open('mapped', os.O_RDWR), 0); own, other = sys.argv[1:]
if own == 'failed': os.system('echo lost >small/cut 2>/dev/null; test -e small/missing'); print(flush=True)
while not os.path.exists(other): time.sleep(0.02)
if own == 'healthy': memory[:4] = b'good'; memory.flush(); open(own, 'w').close()`;
  const script = `printf ..... >mapped; program="${program}"
    plumpos run -- python3 -c "$program" failed healthy 2>/dev/null | { read -r _; : >failed; cat; } &
    plumpos run -- python3 -c "$program" healthy failed; echo $?; : >healthy; wait; cat mapped`;
  t.is(await output(script), '0\ngood.');
});

test.serial('a job keeps its files while the agent restarts, and the next job gets the same client', async (t) => {
  const before = await clientPids();
  const job = output(`plumpos run -- sh -c 'touch waits; until [ -e next ]; do sleep 0.05; done; cat next'`);
  await output('until [ -e waits ]; do sleep 0.05; done');
  await rig.killAgent();
  await rig.startAgent();
  await output(`plumpos run -- sh -c 'echo second >new; mv new next'`);
  t.is(await job, 'second\n');
  t.is(await clientPids(), before);
});

for (const [part, pidOf] of [
  ['server', async () => serverPid()],
  ['client', async () => Number(await clientPids())],
] as const)
  test.serial(`a job whose ${part} dies ends with 125, although its program exits with 0`, async (t) => {
    const job = output(`plumpos run -- sh -c 'while : >${part}; do :; done; true' 2>/dev/null; echo $?`);
    await output(`until [ -e ${part} ]; do sleep 0.05; done`);
    process.kill(await pidOf(), 'SIGKILL');
    t.is(await job, '125\n');
    await output('until [ -z "$(ls /run/plumpos/files)" ]; do sleep 0.1; done', 0);
  });

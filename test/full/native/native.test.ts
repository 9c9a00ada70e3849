// The native lab: its machines migrate jobs and cannot harm this one, its commands work, and it leaves nothing.
import { globSync, readFileSync } from 'node:fs';
import os from 'node:os';
import test from 'ava';
import { execa } from 'execa';
import { finalFolder } from '../../helpers/builder/boots.ts';
import { jobFile } from '../../helpers/jobs/job-scripts.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';
import { moveLoopbackBacklog } from '../../helpers/jobs/loopback-backlog.ts';

const ALL_ALIVE = ['head alive', 'n1 alive', 'n2 alive'];
const BOOT_ID = '/proc/sys/kernel/random/boot_id';

const lab = new LabUnderTest();
const before = stateOfThisMachine();

/** What a lab could leave behind, apart from its processes and its directory. */
function stateOfThisMachine() {
  return {
    hostName: os.hostname(),
    interfaces: globSync('/sys/class/net/*'),
    cgroups: globSync('/sys/fs/cgroup/{,*/}{plumpos-lab-*,plumpos.slice}'),
    mounts: readFileSync('/proc/mounts', 'utf8').match(/ (squashfs|overlay) /g)?.length,
    loopDevices: globSync('/sys/block/loop*/loop/backing_file').length,
  };
}

/** Returns the share of the time that a busy loop gets on a machine. */
async function cpuShare(name: string): Promise<number> {
  const script = 'time -p timeout 3 sh -c "while :; do :; done"';
  const { stderr } = await lab.exec(name, ['bash', '-c', script]);
  const seconds = (what: string) => Number(new RegExp(`^${what} (.*)$`, 'm').exec(stderr)?.[1]);
  return (seconds('user') + seconds('sys')) / seconds('real');
}

test.before(() => lab.up('2', '--head', '--native', '--speed', 'head=0.25'));
test.after.always(() => lab[Symbol.asyncDispose]());

test.serial('a head runs as slowly as --speed says, and as fast as lab speed says', async (t) => {
  const slow = await cpuShare('head');
  t.true(slow > 0 && slow < 0.3, `${slow}`);
  t.is((await lab.nodes('head'))[0]?.speed, 2500);
  await lab.ok('speed', '1', 'head');
  t.true((await cpuShare('head')) > 0.3);
  t.is((await lab.nodes('head'))[0]?.speed, 10_000);
});

test.serial('each machine has an address from DHCP, and a boot ID of its own', async (t) => {
  const addresses = (await lab.nodes('head')).flatMap((node) => node.addresses);
  t.deepEqual(addresses, ['10.77.0.201', '10.77.0.1', '10.77.0.2']);
  const ids = await Promise.all(['head', 'n1', 'n2'].map((name) => lab.on(name, 'cat', BOOT_ID)));
  t.is(new Set([...ids, readFileSync(BOOT_ID, 'utf8').trim()]).size, 4);
  t.is(await lab.on('n1', 'ip', 'route', 'show', 'default'), '');
});

test.serial("root in a machine lacks the means to change this machine's clock, modules or settings", async (t) => {
  const [SYS_MODULE, SYS_RAWIO, SYS_BOOT, SYS_TIME] = [16n, 17n, 22n, 25n];
  for (const name of ['head', 'n1']) {
    const bounding = BigInt(`0x${await lab.on(name, 'awk', '/^CapBnd/ { print $2 }', '/proc/1/status')}`);
    for (const bit of [SYS_MODULE, SYS_RAWIO, SYS_BOOT, SYS_TIME]) t.is((bounding >> bit) & 1n, 0n, `${name} ${bit}`);
    // Opening a file without writing to it changes nothing, even if it succeeds.
    for (const file of ['/proc/sys/vm/swappiness', '/proc/sysrq-trigger', '/sys/kernel/uevent_seqnum'])
      t.regex(
        (await lab.exec(name, ['sh', '-c', `true >>${file}`])).stderr,
        /Read-only|denied|nonexistent/,
        `${name} ${file}`,
      );
    t.is(
      await lab.on(name, 'sh', '-c', 'find /dev -type b ! -name vdd -o -type c -name "*mem" -o -type c -name kmsg'),
      '',
    );
  }
});

test.serial('a job on a node reaches a job on another node through its home', async (t) => {
  const listen = `import socket; s = socket.create_server(("", 7000)); print("ready", flush=True); print(s.accept()[0].recv(9))`;
  const connect = `import socket, sys; socket.create_connection((sys.argv[1], 7000)).send(b"hello")`;
  const script = `plumpos run --on n1 sh -c 'hostname -I; python3 -c "$0"' '${listen}' |
    { read -r address; read -r _; plumpos run --on n2 python3 -c '${connect}' "$address" </dev/null; cat; }`;
  const { stdout, stderr } = await lab.as('head', 'alice', script);
  t.is(stdout, "b'hello'\n", stderr);
});

test.serial('a job with unsent bytes on a connection to itself migrates between all members', async (t) => {
  const { status, stdout, stderr } = await moveLoopbackBacklog(lab, ['n1', 'n2', 'head', 'n1']);
  t.deepEqual([status, stdout], [0, 'full\nwhole\n'], stderr);
});

test.serial('such a job is saved, stopped and resumed', async (t) => {
  await lab.ok('copy', jobFile('loopback-backlog.pl'), 'head:/tmp/backlog.pl');
  const script = `cd "$(mktemp -d -p .)"
    plumpos run --on n1 perl /tmp/backlog.pl go >>out &
    until [ -s out ] || ! kill -0 $!; do sleep 0.2; done
    id=$(plumpos checkpoint --stop --json $! | sed 's/.*"id":"\\([^"]*\\)".*/\\1/')
    wait $!; touch go
    plumpos resume "$id"; echo "status $?"; cat out`;
  const { stdout, stderr } = await lab.as('head', 'alice', script);
  t.is(stdout, 'status 0\nfull\nwhole\n', stderr);
});

test.serial('an ordinary process is captured and migrates, and its monotonic clock goes on', async (t) => {
  const program = `import os, time
open("ready", "w").close()
last, steps = time.monotonic(), []
while not os.path.exists("go"):
    time.sleep(0.01)
    steps.append(-last + (last := time.monotonic()))
print(min(steps) > 0, max(steps) < 600)`;
  const script = `cd "$(mktemp -d -p .)"
    python3 -c '${program}' >out 2>&1 &
    until [ -e ready ]; do sleep 0.2; done
    plumpos migrate $! n2 >&2 && plumpos migrate $! n1 >&2 && echo moved
    sleep 0.2; touch go; wait $!; cat out`;
  const { stdout, stderr } = await lab.as('head', 'alice', script);
  t.is(stdout, 'moved\nTrue True\n', stderr);
});

test.serial('a job at home that watches a directory migrates', async (t) => {
  const program = `import ctypes, os, time
libc = ctypes.CDLL(None)
assert libc.inotify_add_watch(libc.inotify_init(), b".", 0x100) > 0
open("ready", "w").close()
while not os.path.exists("go"): time.sleep(0.05)`;
  const script = `cd "$(mktemp -d -p .)"
    plumpos run --home python3 -c '${program}' &
    until [ -e ready ]; do sleep 0.2; done
    plumpos migrate $! n1 >&2 && echo moved
    touch go; wait $!`;
  const { status, stdout, stderr } = await lab.as('head', 'alice', script);
  t.deepEqual([status, stdout], [0, 'moved\n'], stderr);
});

test.serial('lab link limits and delays both directions of one machine, until it is removed', async (t) => {
  const interfaces = async () => (await lab.on('room', 'ls', '/sys/devices/virtual/net')).split(/\s+/);
  const unlimited = await interfaces();
  await lab.ok('link', '1gbit', 'head');
  await lab.ok('link', '4mbit,60ms', 'head');
  // Each direction needs 100 ms for these bytes. A busy machine can only add to the time.
  const ping = async () => (await lab.exec('n1', ['ping', '-c', '1', '-s', '50000', '10.77.0.201'])).stdout;
  const reply = await lab.until(ping, (output) => output.includes('time='));
  t.true(Number(/time=([\d.]+)/.exec(reply)?.[1]) >= 260, reply);
  await lab.ok('cut', 'head', 'n1');
  t.not((await lab.exec('n1', ['ping', '-c', '1', '-W', '1', '10.77.0.201'])).status, 0);
  await lab.ok('mend');
  await lab.ok('link', 'full', 'head');
  t.deepEqual(await interfaces(), unlimited);
  await lab.until(ping, (output) => output.includes('time='));
  await lab.settle('head', ALL_ALIVE);
});

test.serial('cut, mend, kill, start, add and off work as in the virtual lab', async (t) => {
  for (const cut of [['n2'], ['n2', '--carrier'], ['head,n1', 'n2']]) {
    await lab.ok('cut', ...cut);
    await lab.settle('head', ['head alive', 'n1 alive', 'n2 dead']);
    await lab.ok('mend');
    await lab.settle('head', ALL_ALIVE);
  }
  await lab.ok('kill', 'n1');
  await lab.settle('head', ['head alive', 'n1 dead', 'n2 alive']);
  await lab.ok('start', 'n1');
  await lab.ok('add');
  await lab.ok('off', 'n2');
  const states = ['head alive', 'n1 alive', 'n2 left', 'n3 alive'];
  t.deepEqual(await lab.settle('head', states), states);
});

test.serial('an option for virtual PCs is refused', async (t) => {
  const { status, stderr } = await lab.run(['up', '1', '--native', '--medium', 'cd']);
  t.is(status, 2);
  t.regex(stderr, /--medium needs virtual PCs/);
});

test.serial('down leaves nothing behind, even with a job running', async (t) => {
  await lab.as('head', 'alice', 'plumpos run --detach --on n1 sleep 1000');
  await lab.ok('down');
  t.deepEqual(lab.leftovers(), []);
  const now = async () => stateOfThisMachine();
  t.deepEqual(await lab.poll(now, ({ loopDevices }) => loopDevices === before.loopDevices), before);
});

test.serial("a lab's machines do not inherit the descriptors of its starter", async (t) => {
  const stray = lab.file('stray');
  const up = `exec 77>"$1"; exec ./plumpos lab up 1 --native --iso "$2"`;
  await execa('bash', ['-c', up, 'bash', stray, `${finalFolder}/plumpos.iso`], { env: { PLUMPOS_LAB: lab.folder } });
  t.false((await lab.on('n1', 'ls', '-l', '/proc/1/fd')).includes(stray));
  await lab.ok('down');
});

test.serial('a lab whose process is killed leaves nothing behind either', async (t) => {
  const [node] = await lab.up('1', '--native');
  const parentOf = (pid: unknown) => Number(/^PPid:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
  process.kill(parentOf(parentOf(node?.pid)), 'SIGKILL');
  const now = async () => JSON.stringify([stateOfThisMachine(), lab.leftovers()]);
  const clean = JSON.stringify([before, []]);
  t.is(await lab.poll(now, (state) => state === clean, 30), clean);
});

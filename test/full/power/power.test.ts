// A head reboots nodes, switches them off while they have its jobs, wakes them, and writes a bug report.
import test from 'ava';
import { framesOf } from '../../helpers/network/captured.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';
import { aliceRuns, giveAlice } from '../../helpers/jobs/migration-checks.ts';

const lab = new LabUnderTest();
const capture = lab.file('capture.pcap');
const ALL_ALIVE = ['head alive', 'n1 alive', 'n2 alive'];
const alice = (command: string) => aliceRuns(lab, command);
const plumpos = (...args: string[]) => lab.exec('head', ['plumpos', ...args]);
/** Runs a step of the job that has its files in this directory. */
const step = (directory: string, words: string) => alice(`cd ${directory}; timeout 300 bash checkpoint.sh ${words}`);
const node = async (name: string) => (await lab.nodes('head')).find((member) => member.name === name);
const untilOff = (name: string) =>
  lab.until(
    () => lab.list(),
    (machines) => machines.some((machine) => machine.name === name && machine.state === 'off'),
  );
/** Resolves to a node's console output once the node has stopped. */
const lastWords = async (name: string) => (await lab.start(['console', name], { stdin: 'pipe' })).stdout;
const onOwnNode = (script: string) => lab.on('n1', 'sh', '-c', script);

test.before(async () => {
  // Of QEMU's NICs, the RTL8139 has the registers for Wake-on-LAN.
  await lab.up(
    '2',
    '--head',
    '--cpus',
    'head=2',
    '--nic-model',
    'n2=rtl8139',
    '--medium',
    'n2=usb',
    '--capture',
    capture,
  );
  await giveAlice(lab, 'steps.c', 'checkpoint.sh');
  await alice('gcc -O1 -o steps steps.c; for job in a b; do mkdir $job; cp steps checkpoint.sh $job; done');
});
test.after.always(() => lab[Symbol.asyncDispose]());

test.serial('only root can switch nodes off, and no member a head', async (t) => {
  for (const command of ['off --all', 'reboot n1', 'wake --all'])
    t.regex((await lab.as('head', 'alice', `plumpos ${command}`)).stderr, /only root/);
  await plumpos('ctl', 'remote');
  for (const caller of ['n1', 'head'])
    t.like(await lab.exec(caller, ['plumpos', 'off', '--force', 'head']), {
      status: 1,
      stderr: 'plumpos: head: it is a head, and only its owner can shut it down\n',
    });
  t.is((await plumpos('off')).status, 2);
  t.deepEqual(await lab.states('head'), ALL_ALIVE);
});

test.serial('a node stays on for its own job, its checkpoint, a scratch file and a locked guest', async (t) => {
  const refusal = async () => {
    const { status, stderr } = await plumpos('off', 'n1');
    t.is(status, 1);
    return stderr.split('\n')[0];
  };
  const quiet = `sh -c 'exec >/dev/null 2>&1; exec sleep 1000' </dev/null`;
  const own = (await lab.as('n1', 'plump', `cd /tmp; plumpos run --detach --home -- ${quiet}`)).stdout.trim();
  t.is(await refusal(), "plumpos: n1: it would lose 1 job of its own ('sh -c exec >/dev/null 2>&1; exec sleep 1000')");
  const { id } = JSON.parse(await onOwnNode(`plumpos checkpoint ${own} --stop --json`)) as { id: string };
  await alice('echo result >/mfs/n1/scratch/result');
  t.is(await refusal(), 'plumpos: n1: it would lose 1 checkpoint, and the files in its scratch directory');
  await onOwnNode(`plumpos checkpoint --remove ${id}`);
  await alice('rm /mfs/n1/scratch/result');

  const guest = await alice(`PASSWORD=swordfish plumpos run --detach --on n1 --nomig -- ${quiet} hunter2`);
  t.regex((await refusal()) ?? '', /it would lose the job 'sh -c exec.* of head \(.*lock/);
  t.regex((await plumpos('off', '--dry-run', 'n1')).stderr, /it would lose the job 'sh -c exec.* of head \(.*lock/);
  await alice(`plumpos kill ${guest}`);
  t.is(await alice('plumpos run --on n1 echo open'), 'open', 'the node takes guests again');
});

test.serial("a bug report has none of that job's arguments and environment, and not the key", async (t) => {
  const code = await lab.on('head', 'plumpos', 'key', 'show');
  await alice('sudo plumpos status --report report.json');
  t.is(await alice('stat -c "%U %a" report.json'), 'alice 600');
  await onOwnNode('plumpos status --report /tmp/report.json');
  for (const text of [await alice('cat report.json'), await onOwnNode('cat /tmp/report.json')]) {
    for (const secret of [code, 'swordfish', 'hunter2']) t.false(text.includes(secret), secret);
    const { missing, log, members } = JSON.parse(text) as Record<string, { type?: string }[]>;
    t.deepEqual([missing, members?.length], [[], 3]);
    t.true(log?.some(({ type }) => type === 'agent.joined'));
  }
});

test.serial('reboot warns only about a node that may not come back, and --force accepts a loss', async (t) => {
  t.like(await plumpos('reboot', '--all', '--dry-run'), { status: 0, stderr: '' });
  // The stick and the empty card reader get their names in any order.
  const unplug = 'for disk in /sys/block/sd*; do echo 1 >$disk/device/delete; done';
  await lab.on('n2', 'sh', '-c', `${unplug}; echo result >/run/plumpos/scratch/result`);
  const [before, screen] = [await node('n2'), lastWords('n2')];
  t.like(await plumpos('reboot', '--force', 'n2'), {
    status: 0,
    stdout: 'n2: reboots; it loses the files in its scratch directory\n',
    stderr: 'warning: n2: it may not come back: the CD or USB stick that it booted from has been removed\n',
  });
  // A virtual PC of the lab stops when it reboots.
  t.regex(await screen, /QEMU: the PC restarts/);
  await untilOff('n2');
  await lab.ok('start', 'n2');
  await lab.until(
    () => node('n2'),
    (now) => now?.state === 'alive' && now.id !== before?.id,
  );
});

test.serial('a node arms a NIC that supports Wake-on-LAN, and off warns about the other node', async (t) => {
  t.like(await plumpos('off', '--all', '--dry-run'), {
    stdout: 'n1: would switch off\nn2: would switch off\n',
    stderr: 'warning: n1: it will need its power button: none of its NICs supports Wake-on-LAN\n',
  });
  t.true((await lab.events('n2')).some(({ type }) => type === 'nic.wake'));
});

test.serial('off --all ends both nodes, and their jobs finish at home', async (t) => {
  await lab.until(
    () => lab.as('head', 'alice', 'plumpos run --on n2 true'),
    ({ status }) => status === 0,
  );
  const screens = ['n1', 'n2'].map(lastWords);
  await step('a', 'start --on n1');
  await step('b', 'start --on n2');
  t.like(await plumpos('off', '--all'), {
    status: 0,
    stdout: 'n1: switches off; 1 guest moved away\nn2: switches off; 1 guest moved away\n',
  });
  for (const screen of screens) t.regex(await screen, /QEMU: the PC is off/);
  await lab.settle('head', ['head alive', 'n1 left', 'n2 left']);
  for (const job of ['a', 'b']) {
    t.is(await step(job, 'field moves ps'), '1', 'it did not move to the other node first');
    t.is(await step(job, 'finish'), 'status 0\nthe output is right');
  }
});

test.serial('after a restart of its agent, the head broadcasts the magic packet of each node', async (t) => {
  const macs = [(await node('n1'))?.macs[0] ?? '', (await node('n2'))?.macs[0] ?? ''];
  lab.hangUp();
  await lab.on('head', 'systemctl', 'restart', 'plumpos');
  await lab.until(
    () => plumpos('wake', '--list'),
    ({ status }) => status === 0,
  );
  t.is((await plumpos('wake', 'n1', 'typo')).status, 2);
  t.like(await plumpos('wake', '--all'), { status: 0, stdout: `n1: sent to ${macs[0]}\nn2: sent to ${macs[1]}\n` });
  const readPackets = async () => [...framesOf(capture)].filter((frame) => frame.readUInt16BE(12) === 0x0842);
  const packets = await lab.until(readPackets, (frames) => frames.length >= 6);
  const magic = macs.map((mac) => `ffffffffffff to ffffffffffff${mac.replaceAll(':', '').repeat(16)}`);
  t.deepEqual(
    packets.map((frame) => `${frame.toString('hex', 0, 6)} to ${frame.toString('hex', 14)}`),
    [...magic, ...magic, ...magic],
  );
});

// Membership in a real cluster of three nodes and a head (partitions, failures and restarts), and the lab commands that
// these tests use.

import { randomBytes } from 'node:crypto';
import { chmodSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { execa } from 'execa';
import { lastSeq } from '../../helpers/lab/lab-events.ts';
import { LabUnderTest, nativeOr } from '../../helpers/lab/lab.ts';

const root = path.resolve(import.meta.dirname, '../../..');
const lab = new LabUnderTest();
const all = ['head', 'n1', 'n2', 'n3'];
const alive = (...names: string[]) => names.map((name) => `${name} alive`);

/** Starts jobs as plump on n1, and prints the name and PID of each. */
const JOBS = `
cd /tmp
start() { name=$1; shift; pid=$(plumpos run --detach "$@" </dev/null); echo "$name $pid status $?"; }
start free --on n2 -- sh -c 'exec >/dev/null 2>&1; exec sleep 1000'
start locked --on n2 --nomig -- sh -c 'exec >/dev/null 2>&1; exec sleep 1000'
start network --net host -- sh -c 'exec >/dev/null 2>&1; exec sleep 1000'
start gone --on n2 -- sh -c 'exec >/dev/null 2>&1; mkdir /tmp/gone; cd /tmp/gone; rmdir /tmp/gone; exec sleep 1000'
start closed --on n2 -- sh -c 'exec >/dev/null 2>&1; echo >/tmp/closed; exec 5</tmp/closed; chmod 0 /tmp/closed; exec sleep 1000'
start nested --on n2 -- sh -c 'exec >/dev/null 2>&1; exec unshare -Ur sleep 1000'
`;

/** The reason that `plumpos ps --why` must give for each job. */
const WHY: Readonly<Record<string, (pid: number) => string | undefined>> = {
  free: () => undefined,
  locked: () => 'locked (--nomig, plumpos lock)',
  network: () => '--net host: it uses the network of home itself',
  gone: (pid) => `its directory /tmp/gone was deleted (sleep, pid ${pid})`,
  closed: (pid) => `/tmp/closed could not be opened again by its user (sleep, pid ${pid})`,
  nested: (pid) => `nested user namespace (sleep, pid ${pid})`,
};

interface Explained {
  readonly pid: number;
  readonly host: string;
  readonly why: readonly string[];
  readonly members: readonly { readonly name: string; readonly reasons: readonly string[] }[];
}

test.before(async () => {
  await lab.up('3', '--head', '--cpus', 'head=2', ...nativeOr());
});

test.after.always(() => lab[Symbol.asyncDispose]());

test.serial('three nodes and a head all see the same cluster', async (t) => {
  for (const name of all) {
    t.deepEqual(await lab.settle(name, alive(...all)), alive(...all), name);
    const map = (await lab.on(name, 'showmap')).split('\n').filter((line) => line.startsWith('0x'));
    t.is(map.length, 4, map.join('\n'));
  }
  const [head, n1] = await lab.nodes('n2');
  t.deepEqual([head?.kind, head?.addresses, head?.number], ['head', ['10.77.0.201'], 201]);
  t.deepEqual([n1?.kind, n1?.addresses, n1?.number], ['node', ['10.77.0.1'], 1]);
  t.regex(await lab.ok('list'), /^n3 +node +running +full +[\d.]+ s +10\.77\.0\.3$/m);
});

test.serial('ps --why and migrate give the cantmove reasons of jobs in a real cluster', async (t) => {
  const asPlump = (script: string) => lab.as('n1', 'plump', script);
  // A member accepts guests only a few moments after it has joined.
  const first = await lab.until(
    () => asPlump('plumpos run --on n2 -- hostname'),
    ({ status }) => status === 0,
    60,
  );
  t.is(first.stdout, 'n1\n', first.stderr);
  const { stdout, stderr: complaints } = await asPlump(JOBS);
  const pids = Object.fromEntries(
    [...stdout.matchAll(/^(\w+) (\d+) status 0$/gm)].map(([, name = '', pid]) => [name, Number(pid)]),
  );
  t.deepEqual(Object.keys(pids), Object.keys(WHY), stdout + complaints);

  // Each program needs a moment to reach the state that blocks its migration.
  const explained = async () => JSON.parse((await asPlump('plumpos ps --why --json')).stdout) as Explained[];
  const expected = (pid: number, name: string) => {
    const reason = WHY[name]?.(pid);
    return reason === undefined ? [] : [`cantmove: ${reason}`];
  };
  const wanted = Object.entries(pids).map(([name, pid]) => [name, expected(pid, name)] as const);
  const told = (jobs: readonly Explained[]) =>
    Object.entries(pids).map(([name, pid]) => [name, jobs.find((job) => job.pid === pid)?.why] as const);
  const jobs = await lab.until(explained, (all) => JSON.stringify(told(all)) === JSON.stringify(wanted), 60);
  t.deepEqual(told(jobs), wanted);
  // ps lists jobs in the order of their start, and the one without --on may have waited for a CPU.
  t.deepEqual(
    jobs.toSorted((a, b) => a.pid - b.pid).map(({ pid, host }) => [pid, host]),
    Object.entries(pids).map(([name, pid]) => [pid, name === 'network' ? 'n1' : 'n2']),
  );
  const members = jobs.find(({ pid }) => pid === pids['free'])?.members;
  t.deepEqual(members?.find(({ name }) => name === 'n1')?.reasons, []);

  const table = (await asPlump('plumpos ps --why')).stdout;
  t.regex(table, new RegExp(`^${pids['free']} +n2 +can move to \\S*\\bn1\\b.* +sh -c`, 'm'));
  t.regex(table, new RegExp(`^${pids['locked']} +n2 +cantmove: locked \\(--nomig, plumpos lock\\) +sh -c`, 'm'));

  for (const [name, pid] of Object.entries(pids)) {
    const reason = WHY[name]?.(pid);
    if (reason === undefined) continue;
    const { status, stderr } = await asPlump(`plumpos migrate ${pid} ${name === 'network' ? 'n2' : 'n1'}`);
    t.deepEqual([status, stderr.includes(`cantmove: ${reason}`)], [1, true], stderr);
  }
  await asPlump(`plumpos kill ${Object.values(pids).join(' ')}`);
});

test.serial('lab exec forwards stdin, stdout, stderr and the exit status', async (t) => {
  const bytes = randomBytes(300_000).toString('base64');
  const { status, stdout, stderr } = await lab.run(['exec', 'n1', '--', 'cat'], bytes);
  t.deepEqual([status, stdout.length, stderr], [0, bytes.length, '']);
  t.true(stdout === bytes);
  const words = ['exec', 'head', '--', 'sh', '-c', 'echo out; echo err >&2; exit 7'];
  t.deepEqual(await lab.run(words), { status: 7, stdout: 'out\n', stderr: 'err\n' });
  t.is((await lab.run(['exec', 'n1', '--', 'sh', '-c', 'kill -9 $$'])).status, 137);
  t.is((await lab.run(['exec', 'n1', 'no-such-program'])).status, 127);
  const late = await lab.run(['exec', '--timeout', '2', 'n1', '--', 'sleep', '4322']);
  t.is(late.status, 75);
  t.regex(late.stderr, /did not end within 2 s, and was killed \(PLUMP_TIMEOUT\)/);
  t.is(await lab.on('n1', 'sh', '-c', "ps | grep -c '[s]leep 4322' || true"), '0');
  const shell = "stty rows 33 cols 99; ./plumpos lab exec -t head -- su - alice -c 'tty; sleep 1; stty size; id -un'";
  const typed = await execa('script', ['-qefc', shell, '/dev/null'], { cwd: root, env: { PLUMPOS_LAB: lab.folder } });
  t.deepEqual(typed.stdout.trimEnd().split(/\r*\n/), ['/dev/pts/0', '33 99', 'alice']);
});

test.serial('lab copy preserves contents and mode in both directions', async (t) => {
  const file = lab.file('some file');
  writeFileSync(file, randomBytes(100_000));
  chmodSync(file, 0o750);
  await lab.ok('copy', file, 'n1:/tmp');
  await lab.ok('copy', 'n1:/tmp/some file', lab.file('back'));
  t.deepEqual(readFileSync(lab.file('back')), readFileSync(file));
  t.is(statSync(lab.file('back')).mode & 0o7777, 0o750);
  const failed = await lab.run(['copy', 'n1:/no/such', lab.file('never')]);
  t.is(failed.status, 1);
  t.regex(failed.stderr, /\/no\/such/);
});

test.serial('lab commands reject invalid arguments with a specific error', async (t) => {
  const refused: [string[], number, RegExp][] = [
    [['exec', 'n9', '--', 'true'], 2, /there is no machine 'n9' in the lab[\s\S]*machines: head, n1/],
    [['exec', 'n1'], 2, /needs a machine name and a command/],
    [['copy', 'a', 'b'], 2, /NAME:PATH/],
    [['cut', 'n1', 'n2', '--carrier'], 2, /takes one name/],
    [['kill'], 2, /needs the name of a machine/],
    [['add', 'many'], 2, /whole number/],
    [['add', '200'], 2, /at most 99 nodes/],
    [['dance'], 2, /unknown command 'lab dance'/],
    [['start', 'n1'], 1, /n1 is already running/],
    [['up', '1'], 75, /a lab is already running/],
  ];
  for (const [words, status, text] of refused) {
    const end = await lab.run(words);
    t.is(end.status, status, words.join(' '));
    t.regex(end.stderr, text);
  }
});

test.serial('a member that is cut off is declared dead, and rejoins automatically', async (t) => {
  const before = (await lab.nodes('n1')).find((node) => node.name === 'n3');
  await lab.ok('cut', 'n3');
  const without = [...alive('head', 'n1', 'n2'), 'n3 dead'];
  t.deepEqual(await lab.settle('n1', without), without);
  t.is((await lab.list()).find(({ name }) => name === 'n3')?.fault, 'cut');
  t.is(await lab.on('n3', 'echo', 'still here'), 'still here');
  // The isolated member must report this promptly, not only after a long time without announcements.
  const alone = /NO +members +nobody answers any more/;
  const status = () => lab.on('n3', 'sh', '-c', 'plumpos status || [ $? = 3 ]');
  t.regex(await lab.until(status, (text) => alone.test(text)), alone);
  await lab.ok('mend');
  for (const name of ['n1', 'n3', 'head']) t.deepEqual(await lab.settle(name, alive(...all)), alive(...all), name);
  t.is((await lab.nodes('n1')).find((node) => node.name === 'n3')?.id, before?.id);
});

test.serial(
  'a NIC detects an unplugged cable, and two members that cannot reach each other both stay alive',
  async (t) => {
    await lab.ok('cut', 'n3', '--carrier');
    const carrier = () => lab.on('n3', 'sh', '-c', 'cat /sys/class/net/eth0/carrier || true');
    t.is(await lab.until(carrier, (text) => text === '0'), '0');
    await lab.ok('cut', 'n1', 'n2');
    await lab.ok('mend');
    t.is(await lab.until(carrier, (text) => text === '1'), '1');
    await lab.settle('n1', alive(...all));
    const seen = await lastSeq(lab);
    await lab.ok('cut', 'n1', 'n2');
    // Without indirect probes through the others, this much silence would make them declare each other dead.
    await lab.on('head', 'sleep', '25');
    t.deepEqual(
      (await lab.events('head', seen)).filter(({ type }) => type === 'member.dead'),
      [],
    );
    await lab.ok('mend');
  },
);

test.serial('with every CPU busy for a minute, only the member that was killed is declared dead', async (t) => {
  const rest = ['head', 'n1', 'n3'];
  const seen = new Map<string, number>();
  for (const name of rest) seen.set(name, (await lab.events(name)).at(-1)?.seq ?? 0);
  const cpus = await Promise.all(rest.map(async (name) => Number(await lab.on(name, 'nproc'))));
  const loop = 'timeout 60 sh -c "while :; do :; done"; echo $?';
  const busy = rest.flatMap((name, index) =>
    Array.from({ length: cpus[index] ?? 0 }, () => lab.on(name, 'sh', '-c', loop)),
  );
  await lab.ok('kill', 'n2');
  // The head's two loops end with the 124 of GNU timeout, and each node's loop with the 143 of BusyBox's.
  t.deepEqual(await Promise.all(busy), ['124', '124', '143', '143'], 'every loop ran until its timeout');
  const after = [...alive('head', 'n1'), 'n2 dead', 'n3 alive'];
  for (const name of rest) {
    t.deepEqual(await lab.settle(name, after), after, name);
    const dead = (await lab.events(name, seen.get(name))).filter(({ type }) => type === 'member.dead');
    t.deepEqual(
      dead.map(({ fields }) => fields['name']),
      ['n2'],
      name,
    );
  }
  t.is((await lab.list()).find(({ name }) => name === 'n2')?.state, 'off');
});

test.serial('the power button makes a node leave, and after a restart it rejoins with its settings', async (t) => {
  const speed = async () => (await lab.on('n1', 'plumpos', 'ctl', 'getspeed')).trim();
  await lab.on('n1', 'plumpos', 'ctl', 'setspeed', '777');
  await lab.ok('off', 'n1');
  t.true((await lab.states('head')).includes('n1 left'));
  await lab.ok('start', 'n1', 'n2');
  for (const name of all) {
    const living = async () => (await lab.states(name)).filter((state) => state.endsWith(' alive'));
    t.deepEqual(await lab.until(living, (states) => states.length === all.length), alive(...all), name);
  }
  t.is(await lab.until(speed, (said) => said === '777', 60), '777');
});

// Two 32-bit PCs work in a cluster with a 64-bit head and node: a slow Pentium from CD, and a Pentium III by PXE.
import path from 'node:path';
import test from 'ava';
import { cacheFolder } from '#builder/cache/cache-folder.ts';
import { openCrossTools } from '#builder/host/cross-tools.ts';
import { lastSeq } from '../../helpers/lab/lab-events.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';

const PENTIUM = '--arch n2=i586 --medium n2=cd --memory n2=64 --nic-model n2=ne2k_pci --speed n2=0.3';
/** The network boot loader sees only the CPU, and chooses the image by it. */
const PENTIUM_3 = '--cpu n3=pentium3 --medium n3=pxe --memory n3=128';
const ALL_ALIVE = ['head alive', 'n1 alive', 'n2 alive', 'n3 alive'];
const BUSY_SECONDS = 300;

const lab = new LabUnderTest();
const alice = (script: string) => lab.as('head', 'alice', script);

test.before(async () => {
  const cross = await openCrossTools({ cache: cacheFolder(process.env), notice: () => {} });
  const source = path.resolve(import.meta.dirname, '../../fixtures/jobs/hello32.c');
  await cross.run('i586-cc', ['-O2', source, '-o', lab.file('hello32')]);
  await lab.up('3', '--head', ...PENTIUM.split(' '), ...PENTIUM_3.split(' '));
  await lab.ok('copy', lab.file('hello32'), 'head:/tmp/hello32');
  await alice('install /tmp/hello32 . && echo from home >in.txt');
});
test.afterEach.always(async (t) => {
  if (t.passed) return;
  for (const name of ['n2', 'n3'])
    t.log(name, (await lab.exec(name, ['tail', '-n', '15', '/run/plumpos/agent.log'])).stdout);
});
test.after.always(() => lab[Symbol.asyncDispose]());

test.serial('32-bit PCs get a lease and join the cluster of a 64-bit head and node', async (t) => {
  t.deepEqual(await lab.settle('head', ALL_ALIVE), ALL_ALIVE);
  t.deepEqual(await lab.settle('n3', ALL_ALIVE), ALL_ALIVE);
  const script = 'uname -m; ip -4 -o addr show eth0; readlink /sys/class/net/eth0/device/driver';
  t.regex(await lab.on('n2', 'sh', '-c', script), /^i586\n.* 10\.77\.0\.2\/24 .*\n.*ne2k-pci$/);
  t.regex(await lab.on('n3', 'sh', '-c', script), /^i686\n.* 10\.77\.0\.3\/24 /);
});

test.serial("a 32-bit program runs on them with home's files, its input and its exit status", async (t) => {
  for (const [name, machine] of [
    ['n2', 'i586'],
    ['n3', 'i686'],
  ]) {
    const end = await alice(`echo typed for ${name} | plumpos run --on ${name} ./hello32; echo $?; cat out.txt`);
    t.is(end.stdout, `hello from ${machine}\n7\ntyped for ${name}\nfrom home\n`, end.stderr);
  }
});

test.serial('a 64-bit program is refused with the reason', async (t) => {
  const { status, stdout, stderr } = await alice('plumpos run --on n2 /bin/echo ran');
  t.not(status, 0);
  t.is(stdout, '');
  t.regex(stderr, /n2 is a 32-bit PC, and the program or its interpreter is not a 32-bit one/);
});

test.serial('the slow Pentium stays a member for five minutes with its CPU fully used', async (t) => {
  const seq = await lastSeq(lab);
  const idleTicks = async () => Number((await lab.on('n2', 'head', '-n', '1', '/proc/stat')).split(/ +/)[4]);
  const before = await idleTicks();
  const end = await alice(`plumpos run --on n2 ./hello32 ${BUSY_SECONDS} </dev/null`);
  t.deepEqual([end.status, end.stdout], [7, 'hello from i586\n'], end.stderr);
  // The CPU may idle only while the job starts and ends. A tick is 10 ms.
  t.true(((await idleTicks()) - before) / 100 < BUSY_SECONDS / 10);
  const lost = (await lab.events('head', seq)).filter(({ type }) => /^member\.(dead|left|replaced)$/.test(type));
  t.deepEqual(lost, []);
  t.deepEqual(await lab.settle('head', ALL_ALIVE), ALL_ALIVE);
});

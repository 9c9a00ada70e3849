// A room as it really is: the head has another kernel and CPU than its node, and nothing looks virtual.
import test from 'ava';
import { equallyFast } from '../../helpers/lab/jobs-room.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';

const lab = new LabUnderTest();
const THERE_AND_BACK = 'n1 home n1 home';
/** It reads the clock through the vDSO all the time, and prints whether that has ever gone back. */
const COUNTER = `#!/usr/bin/perl
$| = 1; print "started\\n"; my ($last, $count) = (time, 0);
until (-e 'go') { for (1 .. 20000) { my $now = time; $back = 1 if $now < $last - 5; $last = $now; $count++ } }
print $back ? "wrong\\n" : "right\\n"`;

test.before(async () => {
  const cpus = ['--cpu', 'head=Nehalem,-hypervisor', '--cpu', 'n1=phenom,-hypervisor'];
  const network = ['--network', '192.168.1.0/24', '--nic-model', 'e1000e'];
  await lab.up('1', '--head', '--head-suite', 'bookworm', '--memory', 'n1=448', '--medium', 'usb', ...cpus, ...network);
  await lab.on('head', 'plumpos', 'ctl', 'stay');
  await equallyFast(lab, ['head', 'n1']);
  await lab.settle('head', ['head alive', 'n1 alive']);
});
test.after.always(() => lab[Symbol.asyncDispose]());

async function startCounter(directory: string, launcher: string) {
  const sh = userShell(lab, directory);
  await sh(`${scriptFile('counter', COUNTER)}${launcher} ./counter </dev/null >out 2>err & echo $! >pid`);
  await sh.until('cat out', 'started');
  return sh;
}

test.serial('the members differ in kernel and CPU, and are on a home network', async (t) => {
  const [head, node] = await lab.nodes('head');
  t.deepEqual([head.addresses, node.addresses], [['192.168.1.201'], ['192.168.1.1']]);
  t.not(head.kernel, node.kernel);
  t.regex(await lab.on('n1', 'cat', '/proc/cpuinfo'), /^(?![^]*hypervisor)[^]*3dnow/);
});

test.serial("the node's empty DVD drive and card reader cause no error on its screen", async (t) => {
  const log = await lab.on('n1', 'dmesg', '-r');
  t.regex(log, /sr0/);
  t.is(log.match(/Attached SCSI removable disk/g)?.length, 2);
  t.notRegex(log, /^<[0-3]>.*(sr0|sd[a-z]|blockdev)/m);
});

for (const [kind, launcher] of Object.entries({ job: 'plumpos run --home --iojob', 'captured process': '' }))
  test.serial(`a ${kind} moves there and back twice`, async (t) => {
    const sh = await startCounter(kind.replace(' ', '-'), launcher);
    await sh(`for member in ${THERE_AND_BACK}; do plumpos migrate $(cat pid) $member || exit; done; touch go`);
    t.is(await sh.until('tail -n 1 out; cat err', 'right'), 'right');
  });

test.serial('a job is saved and resumed on both members, and moves between them, twice', async (t) => {
  const sh = await startCounter('saved', 'plumpos run --home --iojob');
  const save = () => sh("plumpos checkpoint --stop $(cat pid) >saved && grep -om 1 -E '[0-9a-f]{8}' saved | uniq >id");
  const resumeOn = async (member: string) => {
    await sh(`plumpos resume --on ${member} $(cat id) </dev/null >>out 2>>err & echo $! >pid`);
    t.is(await sh.until(`plumpos ps | grep -c "^$(cat pid)  *${member}  *running"; cat err`, '1'), '1');
  };
  for (let round = 0; round < 2; round++) {
    await save();
    // Only a migration adapts a job to a CPU that lacks features.
    t.regex((await sh.try('plumpos resume --on n1 $(cat id) </dev/null >>out')).stderr, /the CPU of n1 lacks sse4_1/);
    await resumeOn('head');
    await sh('plumpos migrate $(cat pid) n1');
    for (const member of ['n1', 'head']) {
      await save();
      await resumeOn(member);
    }
  }
  await sh('touch go');
  t.is(await sh.until('tail -n 1 out', 'right'), 'right');
});

test.serial("root on the head gets the node's report, which names no job", async (t) => {
  const sh = userShell(lab, 'report');
  await sh(`cp /usr/bin/perl swordfish; plumpos run --on n1 ./swordfish -e 'unpack "p", pack "Q", 1'; true`);
  t.regex(await lab.on('n1', 'dmesg'), /swordfish/);
  await lab.on('n1', 'sh', '-c', 'echo "<3>Out of memory: Killed process 7 (swordfish)" >/dev/kmsg');
  const report = await sh('sudo plumpos status --hardware n1');
  for (const line of [/^CPU +1 x AMD Phenom/m, /^NICs +eth0 \S+ e1000e, link 1000 full/m, /8086:10d3 NIC: e1000e/])
    t.regex(report, line);
  t.regex(report, /^CRIU +works[^]*^agent /m);
  await sh('sudo plumpos status --report report.json');
  const text = await sh('cat report.json');
  t.like(JSON.parse(text).hardware, [{ name: 'n1' }]);
  t.true(text.includes('AMD Phenom'));
  const secrets = ['swordfish', await lab.on('head', 'plumpos', 'key', 'show')];
  for (const secret of secrets) t.false(report.includes(secret) || text.includes(secret), secret);
  t.regex((await sh.try('plumpos status --hardware n1')).stderr, /only root/);
  t.regex((await lab.exec('n1', ['plumpos', 'status', '--hardware', 'head'])).stderr, /it is a head/);
});

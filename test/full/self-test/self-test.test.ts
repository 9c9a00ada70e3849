// `plumpos stress --hardware` on a sound room, and with a fault injected for each verdict.
import test from 'ava';
import { LabUnderTest } from '../../helpers/lab/lab.ts';

const lab = new LabUnderTest();
const sh = (node, script) => lab.on(node, 'sh', '-c', script);
const selfTest = (...options) => lab.exec('n1', ['plumpos', 'stress', '--hardware', ...options]);

/** Sets $pid to the process that tests the RAM, once it has filled 40 MB. */
const AWAIT_WORKER = `until pid=$(pidof stress-load | xargs -n 1 | while read -r each; do
  awk -v pid=$each '/^RssAnon/ && $2 > 40000 { print pid }' /proc/$each/status; done) && [ -n "$pid" ]; do sleep 1; done`;
/** Overwrites a byte of the worker's memory again and again. `choice` is awk's condition for the mapping. */
const corrupt = (choice) => `${AWAIT_WORKER}
  address=$(awk '${choice} { print $1; exit }' /proc/$pid/maps)
  while printf x | dd of=/proc/$pid/mem bs=1 seek=$((0x\${address%-*} + 4099)) conv=notrunc 2>/dev/null; do sleep 0.2; done`;
const pretend = (file, value) => `new=$(mktemp); echo ${value} >$new; mount --bind $new ${file}`;
const fakeFiles = (directory, files) =>
  [
    `mount -t tmpfs fake ${directory} && cd ${directory}`,
    ...Object.entries(files).map(([file, value]) => `mkdir -p $(dirname ${file}) && echo ${value} >${file}`),
  ].join(' && ');

test.before(async () => {
  await lab.up('3', '--memory', '400', '--nic-model', 'e1000');
  await lab.settle('n1', ['n1 alive', 'n2 alive', 'n3 alive']);
});
test.after.always(() => lab[Symbol.asyncDispose]());

test.serial('sound PCs are ok, and a guest gets the memory that it needs meanwhile', async (t) => {
  // A Ryzen is designed to work at 95 C, and the drivers of USB adapters report half duplex at any speed.
  await sh('n3', fakeFiles('/sys/class/hwmon', { 'hwmon0/name': 'k10temp', 'hwmon0/temp1_input': 95_000 }));
  await sh('n3', pretend('/sys/class/net/eth0/duplex', 'half'));
  const tested = selfTest('--json');
  await sh('n2', AWAIT_WORKER);
  const guest = await lab.as('n1', 'plump', 'plumpos run --on n2 --now dd if=/dev/zero of=/dev/null bs=100M count=1');
  t.is(guest.status, 0, guest.stderr);
  const { status, stdout, stderr } = await tested;
  t.is(status, 0, stdout + stderr);
  const { nodes } = JSON.parse(stdout);
  t.deepEqual(nodes.map(({ name, verdict, cpus }) => `${name} ${verdict} ${cpus}`).toSorted(), [
    'n1 ok 1',
    'n2 ok 1',
    'n3 ok 1',
  ]);
  const { testedMB, availableMB } = nodes.find(({ name }) => name === 'n3');
  t.true(testedMB > availableMB / 2, stdout);
});

test.serial('wrong RAM and wrong sums are named, with the command that blocks the PC', async (t) => {
  const [{ status, stdout }] = await Promise.all([
    selfTest(),
    sh('n2', corrupt('$2 == "rw-p" && NF == 5 && /^7/')),
    sh('n3', corrupt('$2 == "rw-s"')),
  ]);
  t.is(status, 1);
  for (const line of [/^n1 +ok /m, /^n2 +FAULTY /m, /^n2: its RAM has returned wrong/m, /^n3: CPU 0 has got \d+ of/m])
    t.regex(stdout, line);
  await sh('n1', /n3 can give wrong results.*: sudo (.*)/.exec(stdout)[1]);
  t.regex((await lab.as('n1', 'plump', 'plumpos run --on n3 --now true')).stderr, /n3 takes no guests/);
});

test.serial(
  'heat, corrected errors, a bad link and a failed move are warnings, and a blocked PC is untested',
  async (t) => {
    const link = { speed: 100, duplex: 'half', 'statistics/rx_errors': 900 };
    for (const [file, value] of Object.entries(link)) await sh('n1', pretend(`/sys/class/net/eth0/${file}`, value));
    const zone = {
      'z/type': 'acpitz',
      'z/temp': 93_000,
      'z/trip_point_0_type': 'critical',
      'z/trip_point_0_temp': 97_000,
    };
    await sh('n1', fakeFiles('/sys/class/thermal', zone));
    await sh('n1', fakeFiles('/sys/devices/system/edac/mc', { 'mc0/ce_count': 2, 'mc1/ce_count': 3, uevent: '' }));
    await sh('n2', pretend('/usr/sbin/criu', 'broken'));
    const { status, stdout } = await selfTest();
    t.is(status, 3);
    for (const line of [
      /^n1 +warning .* 93 C +100 Mbit\/s$/m,
      /^n1: it reaches 93 C/m,
      /^n1: ECC has corrected errors in its RAM \(5\)/m,
      /^n1: eth0 has only 100 Mbit\/s and is half duplex and has had 900 errors/m,
      /^n2: a job could not move there and back/m,
      /^n3 +untested/m,
    ])
      t.regex(stdout, line);
  },
);

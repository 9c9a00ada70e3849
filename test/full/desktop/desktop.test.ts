// The first hour on a desktop with NetworkManager, ufw, AppArmor and Yama, beside a switch without a DHCP server. Its
// user changes the network and the firewall only by pasting the commands that PlumpOS prints.
import path from 'node:path';
import test from 'ava';
import { execa } from 'execa';
import type { Status } from '#runtime/common/model/member/status.ts';
import { finalFolder } from '../../helpers/builder/boots.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';
import { migratePipeline } from '../../helpers/policy/plain-lab.ts';

const lab = new LabUnderTest();
const SERVE = 'sudo plumpos serve --dhcp 192.168.77.50-192.168.77.250';
const LID = /handle-lid-switch/;
let node = '';

/** Returns all that the script prints, whatever its exit status. */
const typed = async (script: string) => (await lab.as('head', 'alice', `exec 2>&1; ${script}`)).stdout;
const asRoot = (script: string) => lab.on('head', 'sh', '-ec', script);
const serveLog = () => typed('cat serve.log');
const counted = async () => Number(await typed('wc -l <out'));
const locks = () =>
  asRoot(
    'busctl get-property org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager BlockInhibited',
  );

/** Runs the first command in the output that starts like this, up to the end of its line. */
async function paste(output: string, start: string): Promise<string> {
  const command = new RegExp(`${start}.*`).exec(output)?.[0];
  if (command === undefined) throw new Error(`there is no '${start}' in: ${output}`);
  const { status, stdout, stderr } = await lab.as('head', 'alice', command);
  if (status !== 0) throw new Error(`${command} ended with ${status}: ${stdout}${stderr}`);
  return command;
}

/** Waits until the text of the failed checks matches, or with `expected` false until it no longer does. */
async function problems(pattern: RegExp, expected = true): Promise<string> {
  const read = async () => {
    const { checks } = (await lab.answer('head', '/v1/status')) as Status;
    return checks.flatMap(({ ok, text }) => (ok ? [] : [text])).join('\n');
  };
  return await lab.until(read, (text) => pattern.test(text) === expected, 90);
}

async function jobContinues(): Promise<void> {
  const before = await counted();
  await lab.until(counted, (lines) => lines > before + 200);
}

test.before(async (t) => {
  t.timeout(1_800_000);
  await lab.up('0', '--head-kind', 'desktop', '--memory', '512', '--memory', 'head=1280');
  await lab.on('room', 'sh', '-c', 'kill -STOP $(pidof dnsmasq ld-linux-x86-64.so.2)');
  await lab.ok('add', '0', '--head', '--no-join');
  await execa('tar', ['-cf', lab.file('pxe.tar'), '-C', finalFolder, 'pxe']);
  await lab.ok('copy', lab.file('pxe.tar'), 'head:/srv/pxe.tar');
  await lab.ok('copy', path.join(finalFolder, '../cluster.key'), 'head:/home/alice/cluster.key');
  await asRoot(`cd /home/alice; mkdir final; tar -C final -xf /srv/pxe.tar; rm /srv/pxe.tar; chown -R alice: .
    mount -t squashfs -o ro /dev/vdd /mnt`);
});

test.after.always(() => lab[Symbol.asyncDispose]());

test.serial('the desktop has NetworkManager, ufw, AppArmor and Yama', async (t) => {
  t.is(await asRoot('systemctl is-active NetworkManager ufw apparmor'), 'active\nactive\nactive');
  t.is(await asRoot('cat /proc/sys/kernel/yama/ptrace_scope /sys/module/apparmor/parameters/enabled'), '1\nY');
});

test.serial('without an address, join and status print the commands that make it a member', async (t) => {
  t.timeout(600_000);
  t.regex(await typed('sudo /mnt/plumpos/bin/plumpos join --wait 20'), /not in the cluster/);
  await problems(/eth0 has a cable but no IPv4 address/);
  const status = await typed('plumpos status');
  await paste(status, 'sudo nmcli');
  t.is(await paste(status, 'sudo ufw'), 'sudo ufw allow in on eth0 proto udp to any port 1900,7900,7904');
  await problems(/packet filter|no IPv4 address/, false);
  await lab.until(
    () => typed('plumpos status'),
    (text) => /^phase +joined/m.test(text) && /^eth0 .* 169\.254\./m.test(text),
  );
});

test.serial('status notices an address that NetworkManager is going to remove', async (t) => {
  t.timeout(600_000);
  await asRoot('nmcli --wait 0 connection up "Wired connection 1"');
  await lab.until(
    () => asRoot('nmcli -g GENERAL.STATE device show eth0'),
    (state) => state.startsWith('70'),
  );
  await asRoot('ip address add 10.1.2.3/24 dev eth0');
  await paste(await problems(/NetworkManager will remove 10\.1\.2\.3\/24 from eth0/), '(?<=To keep it: )sudo nmcli');
  await problems(/NetworkManager/, false);
  t.is(await asRoot('nmcli -g GENERAL.STATE,IP4.ADDRESS device show eth0'), '100 (connected)\n10.1.2.3/24');
});

test.serial('serve prints the commands for its address and its ports, and a PC boots and is admitted', async (t) => {
  t.timeout(900_000);
  t.regex(await asRoot('cd /home/alice; plumpos serve 2>&1 || :'), /another user can change[^]*'\.\/plumpos serve'/);
  await paste(await typed(SERVE), 'sudo nmcli');
  await lab.until(
    () => asRoot('ip -4 address show dev eth0'),
    (shown) => shown.includes('10.1.2.3/24') && shown.includes('192.168.77.1/24'),
  );
  await asRoot('nmcli connection delete plumpos-eth0-10.1.2.3 plumpos-eth0-link-local');
  await paste(await typed(SERVE), 'sudo nmcli');

  await typed(`setsid ${SERVE} >serve.log 2>&1 </dev/null &`);
  const log = await lab.until(serveLog, (text) => text.includes('Switch the PCs on'));
  const command = await paste(await problems(/PCs that boot cannot reach it/), 'sudo ufw');
  t.true(log.includes(`\n  ${command}\n`), log);
  await problems(/packet filter/, false);
  t.regex(await locks(), LID);

  await lab.ok('add', '--netboot', 'bios');
  [, node = ''] = /(\S+) +booted/.exec(await lab.until(serveLog, (text) => text.includes('booted'))) ?? [];
  t.regex(await typed('echo y | sudo plumpos admit --all'), /^admitted /m);
  await lab.settle('head', ['head alive', `${node} alive`]);
  t.regex(await lab.on('n1', 'ip', '-4', 'address', 'show', 'dev', 'eth0'), /192\.168\.77\.[^]*valid_lft forever/);
});

test.serial('on battery the lid suspends the head, and status says so', async (t) => {
  t.timeout(600_000);
  await asRoot(`cd /sys/class; mount -t tmpfs tmpfs power_supply; mkdir power_supply/BAT0; cd power_supply/BAT0
    echo Battery >type; echo Discharging >status`);
  await problems(/on battery it suspends when its lid is closed/);
  await lab.until(locks, (held) => held === 's "sleep"');
  await asRoot('umount /sys/class/power_supply');
  t.regex(await lab.poll(locks, (held) => LID.test(held)), LID);
});

test.serial('an ordinary process is captured, and comes home again', async (t) => {
  t.timeout(600_000);
  const { stdout, stderr } = await migratePipeline(lab, node, 'home');
  t.is(stdout, 'end\nstatus 7\n', stderr);
});

test.serial(
  'a program whose AppArmor profile forbids nothing moves, and a confined one says why it stays',
  async (t) => {
    t.timeout(600_000);
    const profiles = `profile free /usr/local/bin/free flags=(unconfined) { }
    profile bound /usr/local/bin/bound flags=(attach_disconnected) { file, signal, unix, network, ptrace, }`;
    await asRoot(`for name in free bound; do cp /usr/bin/perl /usr/local/bin/$name; done
    echo '${profiles}' | apparmor_parser --add`);
    const program = `-e '$| = 1; open F, "/proc/self/attr/current"; print <F>; close F; sleep 1 until -e "go"; print "end"'`;
    const move = (command: string) =>
      typed(`rm -f go; : >out; ${command} ${program} >out 2>err </dev/null & until [ -s out ]; do sleep 0.2; done
      plumpos migrate $! ${node}; touch go; wait $!; echo $?; cat out err`);
    for (const launcher of ['plumpos run --home --iojob', ''])
      t.regex(await move(`${launcher} /usr/local/bin/free`), /^\d+ moved from head .*\n0\nfree \(unconfined\)\nend$/);
    t.regex(
      await move('plumpos run --home --iojob /usr/local/bin/bound'),
      /confined by a security module \(bound \(enforce\)\)[^]*\n0\nbound \(enforce\)\nend$/,
    );
  },
);

test.serial("a job continues after a change of the head's address, which stops serve", async (t) => {
  t.timeout(600_000);
  // The suspend of the next test lasts longer than this.
  await asRoot('plumpos ctl set lost-ttl 20');
  const job = `plumpos run --on ${node} python3 count.py; echo status $?`;
  await typed(`rm -f pid stop; : >out; setsid sh -c '${job}' >out 2>err </dev/null &`);
  await jobContinues();
  await asRoot(`nmcli connection modify plumpos-eth0-192.168.77.1 ipv4.addresses 192.168.77.2/24
    nmcli connection up plumpos-eth0-192.168.77.1`);
  await lab.until(serveLog, (text) => text.includes('eth0 has lost its cable or the address 192.168.77.1'));
  await jobContinues();
  t.notRegex(await serveLog(), /not been admitted/);
  const held = await asRoot('systemd-inhibit --list --no-legend | grep PlumpOS');
  t.regex(held, /^PlumpOS .*handle-lid-switch +jobs run +block$/);
});

test.serial(
  'jobs on a node and at home continue after a suspend beyond lost-ttl, and their output is whole',
  async (t) => {
    t.timeout(600_000);
    const busy = 'until [ -e stop ]; do echo x >busy; read x <busy; done; echo ended';
    await typed(
      `setsid plumpos run --home sh -c '${busy}' >at-home 2>&1 </dev/null & until [ -e busy ]; do sleep 0.2; done`,
    );
    // The virtual PC's alarm does not wake it. With pm_test, Linux suspends processes and devices, waits, and resumes.
    await asRoot(`echo s2idle >/sys/power/mem_sleep; echo devices >/sys/power/pm_test
    echo 30 >/sys/module/suspend/parameters/pm_test_delay; systemctl start --no-block suspend.target`);
    await lab.until(
      () => lab.states('n1'),
      (states) => states.includes('head dead'),
    );
    await lab.settle('n1', ['head alive', `${node} alive`]);
    t.is(await asRoot('cat /sys/power/suspend_stats/success'), '1');
    await jobContinues();
    const rest = () => typed("touch stop; awk '$0 != NR' out");
    t.is(await lab.poll(rest, (text) => text.includes('status')), 'end\nstatus 7\n', await typed('cat err'));
    t.is(await lab.poll(() => typed('cat at-home'), Boolean), 'ended\n');
    t.regex(await typed('plumpos status; echo $?'), /\n0\n$/);
  },
);

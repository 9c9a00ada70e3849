// A head on another network joins through one address, and runs and migrates jobs. The node n3 is the router.
import test, { type ExecutionContext } from 'ava';
import { PROTOCOL } from '#runtime/common/model/member/member.ts';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { LabUnderTest, nativeOr } from '../../helpers/lab/lab.ts';
import { aliceRuns, giveAlice } from '../../helpers/jobs/migration-checks.ts';
import { setProtocol } from '../../helpers/network/other-protocol.ts';

const lab = new LabUnderTest();
const ROOM = ['head alive', 'n1 alive', 'n2 alive'];
const WG = 'nsenter --net=/run/netns/plumpos wg';
const alice = (command: string) => aliceRuns(lab, command);
const root = (machine: string, script: string) =>
  lab.on(machine, 'sh', '-ec', `PATH=$PATH:/usr/lib/plumpos/bin; ${script}`);
const onNodes = (script: string) => Promise.all(['n1', 'n2'].map((node) => root(node, script)));
const living = async (machine: string) => (await lab.states(machine)).filter((state) => state.endsWith(' alive'));
const untilLiving = (machine: string, states: readonly string[]) =>
  lab.until(
    () => living(machine),
    (seen) => seen.join() === states.join(),
  );

async function restartHead(): Promise<void> {
  lab.hangUp();
  await root('head', 'systemctl restart plumpos; until plumpos nodes >/dev/null 2>&1; do sleep 0.2; done');
}

/** Forgets the room, changes the network, and joins again through n1. */
async function joinAfter(t: ExecutionContext, change: () => Promise<unknown>): Promise<void> {
  await root('head', 'plumpos join --no-peer');
  // A restarted agent keeps its tunnels for a minute, and would find the room through them without --peer.
  await root('n3', 'echo 0 >/proc/sys/net/ipv4/ip_forward');
  await restartHead();
  await root('head', `peers=$(${WG} show plump0 peers); for key in $peers; do ${WG} set plump0 peer $key remove; done`);
  await change();
  await root('n3', 'echo 1 >/proc/sys/net/ipv4/ip_forward');
  t.deepEqual(await living('head'), ['head alive']);
  const { status, stdout, stderr } = await lab.exec('head', ['plumpos', 'join', '--peer', '10.77.0.1']);
  t.is(status, 0, stderr);
  t.regex(stdout, /^joined as head: \d other member/);
  t.notRegex(stderr, /warning/);
  for (const machine of ['head', 'n2']) await untilLiving(machine, ROOM);
}

async function runsAndMigrates(t: ExecutionContext): Promise<void> {
  const step = (words: string) => alice(`timeout 300 bash checkpoint.sh ${words}`);
  await step('start --on n2');
  for (const target of ['home', 'n1', 'n2', 'home']) await alice(`plumpos migrate $(cat pid) ${target}`);
  t.is(await step('field moves ps'), '4');
  t.is(await step('finish'), 'status 0\nthe output is right');
  // The other direction: a node is home, and the head its host.
  const job = await lab.as('n2', 'plump', 'cd /tmp; echo ours >file; plumpos run --on head -- cat file');
  t.like(job, { status: 0, stdout: 'ours\n' });
}

test.before(async () => {
  await upForJobs(lab, ['n1', 'n2', 'n3'], ...nativeOr());
  await giveAlice(lab, 'steps.c', 'checkpoint.sh');
  await root('head', 'plumpos ctl noblock');
  await root('n3', 'plumpos leave; ip address add 10.88.0.1/24 dev eth0; echo 1 >/proc/sys/net/ipv4/ip_forward');
  // All subnets share one wire, so a redirect would send a node past the router, on a path that is cut later.
  await root('n3', 'for nic in all eth0; do echo 0 >/proc/sys/net/ipv4/conf/$nic/send_redirects; done');
  await lab.ok('cut', 'head', 'n1,n2');
  await root(
    'head',
    `systemctl mask --now systemd-networkd.socket systemd-networkd; ip address flush dev eth0
    ip address add 10.88.0.2/24 dev eth0; ip route add default via 10.88.0.1`,
  );
});
test.after.always(() => lab[Symbol.asyncDispose]());

test.serial('a head behind a router finds the whole room through one node, and migrates jobs', async (t) => {
  await joinAfter(t, () => onNodes('ip route add default via 10.77.0.3'));
  await runsAndMigrates(t);
});

test.serial('a node on a third subnet joins through plumpos.peer=', async (t) => {
  await root('n3', 'ip address add 10.66.0.1/24 dev eth0');
  await lab.ok('add', '--append', 'plumpos.ip=eth0:10.66.0.4/24:10.66.0.1 plumpos.peer=10.77.0.2');
  await lab.ok('cut', 'n4', 'head,n1,n2');
  await lab.ok('kill', 'n4');
  await lab.ok('start', 'n4');
  await untilLiving('n4', [...ROOM, 'n4 alive']);
  t.regex(await lab.on('n4', 'plumpos', 'status'), /ok +peer +10\.77\.0\.2 answers/);
  await lab.ok('off', 'n4');
});

test.serial('a head behind NAT that changes its ports does the same', async (t) => {
  const rules = `table ip nat { chain out { type nat hook postrouting priority 100; ip saddr 10.88.0.0/24 masquerade random; }; }`;
  await joinAfter(t, async () => {
    await onNodes('ip route del default');
    await root('n3', `nft '${rules}'`);
  });
  await runsAndMigrates(t);
});

test.serial('a head that reaches the room only through a VPN does the same', async (t) => {
  // The kernel of a native lab may lack WireGuard.
  const create = lab.isNative
    ? '/run/plumpos-lab/links/wireguard vpn0 >/dev/null 2>&1'
    : 'ip link add vpn0 type wireguard';
  const open = (machine: string, address: string) =>
    root(
      machine,
      `${create}; umask 077; wg genkey >/run/vpn.key; wg set vpn0 private-key /run/vpn.key listen-port 51820
      ip address add ${address}/24 dev vpn0; ip link set vpn0 up; wg pubkey </run/vpn.key`,
    );
  await joinAfter(t, async () => {
    const [ofHead, ofRouter] = [await open('head', '10.99.0.2'), await open('n3', '10.99.0.1')];
    await root('n3', `nft delete table ip nat; wg set vpn0 peer ${ofHead} allowed-ips 10.99.0.2/32`);
    await root(
      'head',
      `wg set vpn0 peer ${ofRouter} endpoint 10.88.0.1:51820 allowed-ips 0.0.0.0/0
      ip route del default; ip route add 10.77.0.0/24 dev vpn0`,
    );
    await onNodes('ip route add 10.99.0.0/24 via 10.77.0.3');
  });
  await runsAndMigrates(t);
});

test.serial('a head of a later protocol finds every node through the one that it was given', async (t) => {
  await root('head', 'plumpos join --no-peer');
  await setProtocol(lab, 'head', PROTOCOL + 1);
  await root('head', 'plumpos join --peer 10.77.0.1 --wait 2');
  await lab.settle('head', ['head alive', 'n1 incompatible', 'n2 incompatible']);
  const { status, stdout } = await lab.exec('head', ['plumpos', 'reboot', '--all', '--dry-run']);
  t.deepEqual([status, stdout.trim().split('\n').toSorted()], [0, ['n1: would reboot', 'n2: would reboot']]);
  await setProtocol(lab, 'head', PROTOCOL);
});

test.serial('after a restart the head finds the room again, although the node that it was given is off', async (t) => {
  await root('head', 'until grep -qF 10.77.0.2 /var/lib/plumpos/peers.json; do sleep 0.5; done');
  await lab.ok('off', 'n1');
  await restartHead();
  t.deepEqual(await untilLiving('head', ['head alive', 'n2 alive']), ['head alive', 'n2 alive']);
});

test.serial('join refuses what is no address, and warns of one that is silent', async (t) => {
  const join = (...args: string[]) => lab.exec('head', ['plumpos', 'join', ...args]);
  for (const word of ['n1', '10.77.0.0/24', '10.77.0.256', '127.0.0.1', ''])
    t.like(await join('--peer', word), { status: 2, stdout: '' }, word);
  t.regex(await root('head', 'cat /var/lib/plumpos/peers.json'), /"named": \[\s+"10\.77\.0\.1"/);
  t.regex((await join('--peer', '10.77.0.99', '--wait', '3')).stderr, /warning: 10\.77\.0\.99 does not answer/);
  t.regex((await lab.exec('head', ['plumpos', 'status'])).stdout, /NO +peer +10\.77\.0\.99 does not answer/);
});

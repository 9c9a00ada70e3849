// Tests the analysis of nftables rulesets as iptables, ufw, firewalld and nft write them.
import test from 'ava';
import { type LanPorts, lanPorts } from '#runtime/common/model/net/ports.ts';
import { blockingFirewall, examineFirewall } from '#runtime/network/overlay/linux/firewall.ts';

const PORTS = { udp: [1900, 7904], tcp: [] };
const WITH_TCP = { ...PORTS, tcp: [7911] };
const accept = { accept: null };
const counter = { counter: { packets: 0, bytes: 0 } };
const udp = (right: unknown) => ({
  match: { op: '==', left: { payload: { protocol: 'udp', field: 'dport' } }, right },
});
const tcp = (right: unknown) => ({
  match: { op: '==', left: { payload: { protocol: 'tcp', field: 'dport' } }, right },
});
const meta = (key: string, right: unknown) => ({ match: { op: '==', left: { meta: { key } }, right } });
const state = (...right: string[]) => ({ match: { op: 'in', left: { ct: { key: 'state' } }, right } });
const xt = (name: string, type = 'match') => ({ xt: { type, name } });
const jump = (target: string) => ({ jump: { target } });

type Rules = Readonly<Record<string, readonly (readonly object[])[]>>;

/** Builds a table as `nft -j list ruleset` (1.0.6) prints it. The first chain has the input hook. */
function table(family: string, name: string, policy: string, rules: Rules) {
  const chains = Object.keys(rules).map((chain, i) => ({
    chain: { family, table: name, name: chain, ...(i === 0 ? { hook: 'input', type: 'filter', prio: 0, policy } : {}) },
  }));
  const all = Object.entries(rules).flatMap(([chain, list]) =>
    list.map((expr) => ({ rule: { family, table: name, chain, expr } })),
  );
  return [{ table: { family, name } }, ...chains, ...all];
}

const analyse = (items: readonly object[], saved?: string, ports: LanPorts = PORTS, nics = ['eth0']) =>
  blockingFirewall(ports, nics, async (file) => {
    if (file === 'iptables-save' && saved === undefined) throw new Error('no iptables-save');
    return file === 'iptables-save' ? (saved ?? '') : JSON.stringify({ nftables: [{ metainfo: {} }, ...items] });
  });

/** The most common rules, as iptables-nft 1.8.9 translates them. */
const usual = [
  [meta('iifname', 'lo'), counter, accept],
  [xt('conntrack'), counter, accept],
  [tcp(22), counter, accept],
  [meta('l4proto', 'icmp'), xt('icmp'), counter, accept],
];
const iptables = (...more: (readonly object[])[]) => table('ip', 'filter', 'drop', { INPUT: [...usual, ...more] });
const multiport = [meta('l4proto', 'udp'), xt('multiport'), counter, accept];
const saved = (ports: string) =>
  `*filter\n${'-A INPUT -j ACCEPT\n'.repeat(usual.length)}-A INPUT -p udp -m multiport --dports ${ports} -j ACCEPT\nCOMMIT\n`;

test('nothing is reported for a missing, permissive or unreadable ruleset', async (t) => {
  t.is(await analyse([]), undefined);
  t.is(await analyse(table('inet', 'filter', 'accept', { input: [[tcp(25), { drop: null }]] })), undefined);
  t.is(await blockingFirewall(PORTS, ['eth0'], () => Promise.reject(new Error('no nft'))), undefined);
  const odd = { match: { op: '==', left: { payload: { protocol: 'udp', field: 'dport' } }, right: { range: null } } };
  t.is(await analyse(table('inet', 'odd', 'drop', { in: [[odd, accept]] })), undefined, 'a rule that cannot be parsed');
});

test('the check of plumpos status fails with the reason if the ruleset is unreadable', async (t) => {
  await t.throwsAsync(
    examineFirewall(PORTS, ['eth0'], () => Promise.reject(new Error('no nft'))),
    { message: 'no nft' },
  );
});

test('a blocking chain is reported with a command to open it, and not after that command', async (t) => {
  const closed = await analyse(iptables());
  t.is(closed?.text, 'the packet filter of this machine (filter INPUT) drops UDP ports 1900, 7904 on eth0');
  t.is(closed?.command, 'sudo iptables -I INPUT -i eth0 -p udp -m multiport --dports 1900,7904 -j ACCEPT');
  t.is(await analyse(iptables(multiport), saved('1900,7904')), undefined, 'the suggested command opens the ports');
  t.is(await analyse(iptables([udp(1900), accept], [udp({ range: [7000, 8000] }), accept])), undefined);
});

test('a multiport rule opens only the ports that it lists', async (t) => {
  t.regex((await analyse(iptables(multiport), saved('53,67:68')))?.text ?? '', /1900, 7904/);
  const some = await analyse(iptables(multiport), saved('1000:2000'));
  t.regex(some?.text ?? '', /drops UDP port 7904 on/);
  t.is(await analyse(iptables(multiport)), undefined, 'unreadable ports are assumed to be open');
});

test('a final reject rule counts as blocking, in both iptables and nft syntax', async (t) => {
  for (const last of [[counter, xt('REJECT', 'target')], [{ reject: { type: 'icmp' } }]]) {
    const items = table('ip', 'filter', 'accept', { INPUT: [...usual, last] });
    t.regex((await analyse(items))?.text ?? '', /drops UDP ports/);
  }
});

const ufw = (...user: (readonly object[])[]) =>
  table('ip', 'filter', 'drop', {
    INPUT: [[jump('ufw-before-input')], [jump('ufw-after-input')]],
    'ufw-before-input': [
      [meta('iifname', 'lo'), counter, accept],
      [xt('conntrack'), counter, accept],
      [jump('ufw-not-local')],
      [
        udp(1900),
        { match: { op: '==', left: { payload: { protocol: 'ip', field: 'daddr' } }, right: '239.255.255.250' } },
        accept,
      ],
      [jump('ufw-user-input')],
    ],
    'ufw-not-local': [
      [xt('addrtype'), counter, { return: null }],
      [counter, { drop: null }],
    ],
    'ufw-user-input': user,
    'ufw-after-input': [],
    'ufw-user-limit-accept': [[counter, accept]],
  });

test('a ufw command is suggested for ufw, and its result is recognised', async (t) => {
  const closed = await analyse(ufw());
  t.regex(closed?.text ?? '', /\(filter INPUT\) drops UDP port 7904 on/, 'ufw accepts SSDP by default');
  t.is(closed?.command, 'sudo ufw allow in on eth0 proto udp to any port 1900,7904');
  t.is(await analyse(ufw([udp(7904), counter, accept])), undefined);
  t.is(await analyse(ufw(multiport), '-A ufw-user-input -p udp -m multiport --dports 1900,7904 -j ACCEPT'), undefined);
});

test('a firewall-cmd command is suggested for firewalld', async (t) => {
  const items = table('inet', 'firewalld', 'accept', {
    filter_INPUT: [
      [state('established', 'related'), accept],
      [{ match: { op: 'in', left: { ct: { key: 'status' } }, right: 'dnat' } }, accept],
      [jump('filter_INPUT_ZONES')],
      [{ reject: { type: 'icmpx' } }],
    ],
    filter_INPUT_ZONES: [[meta('iifname', 'eth0'), { goto: { target: 'public' } }], [{ goto: { target: 'public' } }]],
    public: [[tcp(22), accept], [{ reject: { type: 'icmpx' } }]],
  });
  t.regex(
    (await analyse(items))?.command ?? '',
    /^sudo firewall-cmd --zone=.*eth0\)" --add-port=1900\/udp --add-port=7904\/udp &&/,
  );
});

test('a custom ruleset is reported by table and chain, unless it trusts the LAN interface', async (t) => {
  const vmap = {
    vmap: {
      key: { ct: { key: 'state' } },
      data: {
        set: [
          ['established', accept],
          ['invalid', { drop: null }],
        ],
      },
    },
  };
  const own = (...more: (readonly object[])[]) => table('inet', 'mine', 'drop', { in: [[vmap], ...more] });
  const closed = await analyse(own());
  t.regex(closed?.text ?? '', /\(mine in\)/);
  t.is(closed?.command, `sudo nft insert rule inet mine in 'iifname "eth0" udp dport { 1900, 7904 } accept'`);
  t.is(await analyse(own([udp({ set: PORTS.udp }), accept])), undefined);
  t.is(await analyse(own([meta('iifname', 'eth0'), accept])), undefined);
});

test('an accept rule in an output chain does not open a port', async (t) => {
  const items = [
    ...table('inet', 'mine', 'drop', { in: [] }),
    { chain: { family: 'inet', table: 'mine', name: 'out', hook: 'output', policy: 'drop' } },
    { rule: { family: 'inet', table: 'mine', chain: 'out', expr: [udp({ set: PORTS.udp }), accept] } },
  ];
  t.regex((await analyse(items))?.text ?? '', /\(mine in\)/);
});

test('an accept rule for a tunnel or a container bridge does not admit members', async (t) => {
  for (const where of ['tailscale0', { set: ['docker0', 'tailscale0'] }])
    t.not(await analyse(iptables([meta('iifname', where), counter, accept])), undefined);
  t.is(await analyse(iptables([meta('iifname', 'eth0'), counter, accept])), undefined);
  t.is(await analyse(iptables([meta('iifname', { set: ['docker0', 'eth0'] }), counter, accept])), undefined);
});

test('TCP ports are checked too, and one command opens both protocols', async (t) => {
  const onlyUdp = await analyse(ufw([udp(7904), accept], [udp(7911), accept]), undefined, WITH_TCP);
  t.regex(onlyUdp?.text ?? '', /drops TCP port 7911 on eth0$/);
  t.regex(onlyUdp?.command ?? '', /port 1900,7904 && sudo ufw allow in on eth0 proto tcp to any port 7911$/);
  t.is(await analyse(ufw([udp(7904), accept], [tcp(7911), accept]), undefined, WITH_TCP), undefined);
});

test('a rule for another interface opens nothing, unless the PCs may be there too', async (t) => {
  const items = iptables([meta('iifname', 'wl*'), udp({ set: PORTS.udp }), accept]);
  t.regex((await analyse(items, undefined, PORTS, ['eth1', 'eth0']))?.command ?? '', / -i eth1 /);
  t.is(await analyse(items, undefined, PORTS, ['eth0', 'wlan0']), undefined);
});

test('the ports and states that older versions of iptables hide from nft are read from iptables-save', async (t) => {
  const items = table('ip', 'filter', 'drop', {
    INPUT: [[meta('l4proto', 'udp'), xt('udp'), xt('conntrack'), accept]],
  });
  const line = (ports: string) => `-A INPUT -p udp -m udp ${ports} -m conntrack --ctstate NEW -j ACCEPT`;
  t.not(await analyse(items, line('--sport 67 --dport 68')), undefined);
  t.is(await analyse(items, line('--dport 1900:7904')), undefined);
});

test('the command also opens the port of direct calls, but a head that lacks only that one is not blocked', async (t) => {
  const ports = lanPorts(undefined);
  t.regex((await analyse(iptables(), saved('1'), ports))?.command ?? '', /--dports 1900,7900,7904 /);
  t.is(await analyse(iptables(multiport), saved('1900,7904'), ports), undefined);
});

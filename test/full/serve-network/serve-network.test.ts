// `plumpos serve` among firewalls, routers and other people's PCs, on LANs of network namespaces.
import test from 'ava';
import { encodeRequest } from '#runtime/network/nic/wire/codec.ts';
import { numberOption, OPTION, readOptions, textOption } from '#runtime/network/nic/wire/options.ts';
import { bootRoom, macOf } from '../../helpers/tools/boot-room.ts';
import { dhcpAnswer, dhcpMessage } from '../../helpers/network/dhcp-answer.ts';
import { Dnsmasq } from '../../helpers/network/dnsmasq.ts';

const SERVE = ['serve', '--interface', 'eth0'];
const WITH_DHCP = [...SERVE, '--dhcp', '10.9.0.50-10.9.0.59'];
const SERVING = /Switch the PCs on/;
const CLIENT_ADDRESS = 12;
const ROUTER = ['interface=eth0', 'dhcp-range=10.9.0.100,10.9.0.110'];
const firewall = (table: string) =>
  `nft 'table inet ${table} { chain input { type filter hook input priority 0; policy drop; ct state established,related accept; }; }'`;
const commandIn = (text: string) => (/sudo (nft|ip) .*/.exec(text)?.[0] ?? 'false').replaceAll('sudo ', '');

test('one printed command lets a PC boot and be admitted through two firewalls', async (t) => {
  const room = await bootRoom(t);
  await room.shell(`${firewall('first')}; ${firewall('second')}`);
  const closed = room.plumpos(SERVE);
  await closed.prints(SERVING);
  t.regex(
    closed.output.text,
    /drops UDP ports 67, 69, 1900, 4011, 7900, 7904, 7912, 7913, 7914 and TCP port 7911 on eth0/,
  );
  t.is(commandIn((await room.plumpos(['admit', '--all', '--key', 'cluster.key']).ended).text).split('&&').length, 2);
  closed.child.kill('SIGINT');
  await room.shell(commandIn((await closed.ended).text));

  const serve = room.plumpos(SERVE);
  const pc = await room.pc(11, 'pxe');
  await serve.prints(/pc-11 {2}booted/);
  t.notRegex(serve.output.text, /warning/);
  const admitted = await room.plumpos(['admit', '--all', '--yes', '--key', 'cluster.key']).ended;
  t.is(admitted.status, 0, admitted.text);
  t.is((await pc.prints(/"secret":"(.*)"/))[1], room.secret);
});

test('behind a firewall, serve --dhcp still refuses to start beside a router', async (t) => {
  const room = await bootRoom(t);
  await room.shell(firewall('filter'));
  await using _router = await Dnsmasq.start(await room.host(2), ROUTER);
  const { status, text } = await room.plumpos(WITH_DHCP).ended;
  t.is(status, 75, text);
  t.regex(text, /10\.9\.0\.2 already hands out addresses on eth0/);
});

test('serve --dhcp stops when a router is plugged in later', async (t) => {
  const room = await bootRoom(t);
  const serve = room.plumpos(WITH_DHCP);
  await serve.prints(SERVING);
  await using _router = await Dnsmasq.start(await room.host(2), ROUTER);
  const { status, text } = await serve.ended;
  t.is(status, 75, text);
  t.regex(text, /10\.9\.0\.2 already hands out addresses on eth0/);
  t.is(await room.shell('ss -Hlnu'), '');
});

test('only a node gets a lasting lease, also after its firmware had a short one', async (t) => {
  const room = await bootRoom(t);
  await room.plumpos(WITH_DHCP).prints(SERVING);
  const [pc, mac] = [await room.host(11), macOf(11)];
  const seconds = (reply: Buffer) => numberOption(readOptions(reply), OPTION.leaseSeconds, 4);
  const addressIn = (reply: Buffer) => reply.subarray(16, 20).join('.');
  const offer = await dhcpAnswer(pc, dhcpMessage(mac, { 53: [1], 55: [1, 3, 6, 12] }));
  const requested = addressIn(offer);
  const firmware = () => dhcpAnswer(pc, dhcpMessage(mac, { 53: [3], 50: [...offer.subarray(16, 20)], 55: [1, 3] }));
  t.deepEqual([seconds(offer), seconds(await firmware())], [300, 300]);
  const ofNode = await dhcpAnswer(pc, encodeRequest({ kind: 'request', xid: 1, secs: 0, mac, requested }));
  t.deepEqual([addressIn(ofNode), seconds(ofNode)], [requested, 2 ** 32 - 1]);
  t.is(seconds(await firmware()), 300, 'another system on the same PC');
});

/** A proxy server names the file in a second exchange, in which a BIOS selects an item of the offer's menu. */
function firstMenuItem(offer: Buffer): Record<number, number[]> {
  const vendor = readOptions(offer).get(43) ?? Buffer.alloc(0);
  for (let at = 0; at + 3 < vendor.length; at += 2 + vendor.readUInt8(at + 1))
    if (vendor[at] === 9) return { 43: [71, 4, ...vendor.subarray(at + 2, at + 4), 0, 0, 255] };
  return {};
}

for (const [mode, args] of [
  ['as a proxy', SERVE],
  ['with --dhcp', WITH_DHCP],
] as const)
  test(`${mode}, an iPXE that lacks HTTP or bzImage gets a complete one`, async (t) => {
    const room = await bootRoom(t);
    await room.plumpos(args).prints(SERVING);
    const pc = await room.host(11);
    const [http, bzImage, efi] = [19, 24, 36];
    const fileFor = async (arch: number, ...features: number[]) => {
      const options = {
        60: [...Buffer.from(`PXEClient:Arch:0000${arch}`)],
        93: [0, arch],
        175: features.flatMap((feature) => [feature, 1, 1]),
      };
      const offer = await dhcpAnswer(pc, dhcpMessage(macOf(11), { ...options, 53: [1] }));
      const request = dhcpMessage(macOf(11), { ...options, 53: [3], ...firstMenuItem(offer) });
      request.set([10, 9, 0, 11], CLIENT_ADDRESS);
      const reply = args === SERVE ? await dhcpAnswer(pc, request, '10.9.0.1', 4011) : offer;
      return textOption(readOptions(reply), 67) ?? reply.toString('latin1', 108, 236).split('\0')[0];
    };
    t.is(await fileFor(0, http, bzImage), 'chain.ipxe');
    t.is(await fileFor(7, http, efi), 'chain.ipxe');
    t.is(await fileFor(0, http), 'undionly.kpxe');
    t.is(await fileFor(0, bzImage), 'undionly.kpxe');
  });

test('serve stops when its address disappears, and the printed command brings it back', async (t) => {
  const room = await bootRoom(t);
  const serve = room.plumpos(WITH_DHCP);
  await serve.prints(SERVING);
  await room.shell('ip address flush dev eth0');
  const { status, text } = await serve.ended;
  t.is(status, 75, text);
  t.regex(text, /eth0 has lost its cable or the address 10\.9\.0\.1/);
  await room.shell(commandIn(text));
  await room.plumpos(WITH_DHCP).prints(/on eth0 \(10\.9\.0\.1\)/);
});

test('on an interface with a lease, serve --dhcp advises no second address', async (t) => {
  const room = await bootRoom(t);
  await room.shell('ip address change 10.9.0.1/24 dev eth0 valid_lft 3600 preferred_lft 3600');
  const { text } = await room.plumpos([...SERVE, '--dhcp', '192.168.77.50-192.168.77.250']).ended;
  t.regex(text, /eth0 has an address from a DHCP server, so leave --dhcp out\n$/);
});

test('Ctrl-C warns while a PC waits to be admitted', async (t) => {
  const room = await bootRoom(t);
  const serve = room.plumpos(SERVE);
  await room.pc(11, 'pxe');
  await serve.prints(/pc-11 {2}booted/);
  serve.child.kill('SIGINT');
  const { status, text } = await serve.ended;
  t.is(status, 0);
  t.regex(text, /warning: 1 PC has not been admitted[^]*sudo plumpos admit CODE/);
});

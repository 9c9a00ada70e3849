// Tests which jobs can reach each other, with the real filter and routes of a home and a host in network namespaces.
import { once } from 'node:events';
import { createServer } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { JobLinks } from '#runtime/job/linux/job-links.ts';
import { nftProgram } from '#runtime/linux/nft.ts';
import { openNamespace } from '#runtime/linux/netns.ts';
import { connectInside, listenInside } from '#runtime/overlay/linux/namespace-sockets.ts';
import { HOME_EXIT, setFilter } from '#runtime/overlay/linux/overlay-filter.ts';
import { OverlayFirewall } from '#runtime/overlay/linux/overlay-firewall.ts';
import type { RunCommand } from '#runtime/linux/run-command.ts';
import { Lan, type LanHost } from '../helpers/lan.ts';
import { testTools } from '../helpers/test-tools.ts';

const [ALICE, BOB] = [1000, 1001];
const TUNNEL = 'pj000000000001';
const OUTSIDE = '192.0.2.2';
const PORT = 7000;
/** A connection that the filter drops gets no answer at all. */
const DROPPED_AFTER_MS = 1500;

/** A network namespace with an address. */
interface Peer {
  readonly file: string;
  readonly address: string;
}

const ip = (host: LanHost, ...lines: string[]) => host.run('ip', ['-batch', '-'], { input: `${lines.join('\n')}\n` });

/** Joins two namespaces by a veth pair without ARP, which stands in for a tunnel that this kernel may lack. */
async function connect(one: LanHost, two: LanHost, name: string): Promise<void> {
  await ip(one, `link add ${name} type veth peer name ${name} netns ${two.namespace.path}`);
  for (const host of [one, two]) await ip(host, `link set ${name} address 02:00:00:00:00:09 arp off up`);
}

async function openMember(t: ExecutionContext, lan: Lan, name: string) {
  const host = lan.host(name);
  const { file, args: first } = (await testTools('vm')).command('nft');
  const nft: RunCommand = (_, args, options) => host.run(file, [...first, ...args], options);
  await setFilter(nft, 'fd00:1:2:0', true);
  const links = new JobLinks(host.namespace, 'fd00:1:2::1');
  t.teardown(() => links[Symbol.dispose]());
  const restart = () => new OverlayFirewall(nftProgram(nft));
  return { ...host, links, gate: restart(), restart };
}

function serve(t: ExecutionContext, peer: Peer): Peer {
  using inside = openNamespace(peer.file);
  const server = createServer((socket) => socket.on('error', () => {}).end('x'));
  listenInside(inside, server, '::', PORT);
  t.teardown(() => server.close());
  return peer;
}

async function openCluster(t: ExecutionContext) {
  const lan = await Lan.make(0);
  t.teardown(() => lan[Symbol.asyncDispose]());
  const [home, host, outside] = [await openMember(t, lan, 'home'), await openMember(t, lan, 'host'), lan.host('lan')];
  await connect(home, host, TUNNEL);
  await connect(home, outside, HOME_EXIT);
  await ip(home, `address add 192.0.2.100/24 dev ${HOME_EXIT}`, `route add default via ${OUTSIDE}`);
  await ip(outside, `address add ${OUTSIDE}/24 dev ${HOME_EXIT}`);
  const index = Number.parseInt(await host.run('ip', ['-o', 'link', 'show', TUNNEL]), 10);
  await ip(host, `route add default dev ${TUNNEL} table ${2 ** 30 + index}`);
  await ip(host, `rule add iif ${TUNNEL} lookup ${100_000 + index}`);
  let count = 0;
  const start = async (uid: number, member: typeof home): Promise<Peer> => {
    const address = `198.18.0.${++count}`;
    const names = { namespace: lan.host(`job${count}`).namespace.path, veth: `v${count}-1` };
    const tunnel = member === home ? undefined : TUNNEL;
    await member.links.make(names, address);
    if (tunnel !== undefined) await member.gate.placeJob(address, [names.veth, tunnel]);
    await member.links.linkUp(names, address, tunnel);
    await home.gate.placeOwnJob(address, [tunnel ?? names.veth], uid);
    await home.links.route(address, { device: tunnel ?? names.veth });
    return serve(t, { file: names.namespace, address });
  };
  return { home, host, start, outside: serve(t, { file: outside.namespace.path, address: OUTSIDE }) };
}

async function reaches(from: Peer, to: Peer): Promise<boolean> {
  using inside = openNamespace(from.file);
  const socket = connectInside(inside, `::ffff:${to.address}`, PORT);
  try {
    await once(socket, 'data', { signal: AbortSignal.timeout(DROPPED_AFTER_MS) });
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}

test.serial("a job reaches its user's jobs and the LAN from every member, and no job of another user", async (t) => {
  const { home, host, start, outside } = await openCluster(t);
  const jobs: (Peer & { uid: number })[] = [];
  for (const uid of [ALICE, BOB, 0])
    for (const member of [home, home, host, host]) jobs.push({ ...(await start(uid, member)), uid });
  const table = await Promise.all(jobs.map((from) => Promise.all([...jobs, outside].map((to) => reaches(from, to)))));
  const expected = jobs.map((from) => [...jobs.map(({ uid }) => uid === from.uid), true]);
  t.deepEqual(table, expected);
});

test.serial("an address that passes to another user's job after an agent restart changes sides", async (t) => {
  const { home, host, start } = await openCluster(t);
  const [alices, bobs, passed] = [await start(ALICE, host), await start(BOB, host), await start(ALICE, home)];
  const reached = () => Promise.all([reaches(alices, passed), reaches(bobs, passed)]);
  t.deepEqual(await reached(), [true, false]);
  await home.restart().placeOwnJob(passed.address, ['v3-1'], BOB);
  t.deepEqual(await reached(), [false, true]);
  await home.restart().placeOwnJob(passed.address, [], undefined);
  t.deepEqual(await reached(), [false, false]);
});

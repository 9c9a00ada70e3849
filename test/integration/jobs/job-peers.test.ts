// Tests which jobs can reach each other, with the real filter and routes of a home and a host in network namespaces.
import { createServer } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { JobLinks } from '#runtime/jobs/job/linux/job-links.ts';
import { nftProgram } from '#runtime/system/linux/net/nft.ts';
import { openNamespace } from '#runtime/system/linux/net/netns.ts';
import { connectInside, listenInside } from '#runtime/network/overlay/linux/namespace-sockets.ts';
import { HOME_EXIT, setFilter } from '#runtime/network/overlay/linux/overlay-filter.ts';
import { OverlayFirewall } from '#runtime/network/overlay/linux/overlay-firewall.ts';
import type { RunCommand } from '#runtime/system/linux/process/run-command.ts';
import { Lan, type LanHost } from '../../helpers/network/lan.ts';
import { testTools } from '../../helpers/common/test-tools.ts';

const [ALICE, BOB] = [1000, 1001];
const TUNNEL = 'pj000000000001';
const OUTSIDE = '192.0.2.2';
const PORT = 7000;
/** A connection that the filter drops gets no answer at all. */
const DROPPED_AFTER_MS = 1500;
/** Only a failing test waits this long. */
const ANSWER_TIMEOUT_MS = 60_000;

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

type Connection = readonly [from: Peer, to: Peer, isAllowed: boolean];

/** Opens all connections at once. The allowed ones may take any time, and the others are watched for longer still. */
async function expectAnswers(t: ExecutionContext, connections: readonly Connection[]): Promise<void> {
  using sockets = new DisposableStack();
  const attempts = connections.map(([from, to, isAllowed]) => {
    using inside = openNamespace(from.file);
    const socket = connectInside(inside, `::ffff:${to.address}`, PORT).on('error', () => {});
    sockets.defer(() => void socket.destroy());
    return { name: `${from.address} to ${to.address}`, socket: socket.resume(), isAllowed };
  });
  const allowed = attempts.filter(({ isAllowed }) => isAllowed);
  const isOver = ({ socket }: (typeof attempts)[number]) => socket.bytesRead > 0 || socket.destroyed;
  const deadline = AbortSignal.timeout(ANSWER_TIMEOUT_MS);
  while (!allowed.every(isOver) && !deadline.aborted) await pause(20);
  await pause(DROPPED_AFTER_MS);
  t.deepEqual(
    attempts.filter(({ socket }) => socket.bytesRead > 0).map(({ name }) => name),
    allowed.map(({ name }) => name),
  );
}

test.serial("a job reaches its user's jobs and the LAN from every member, and no job of another user", async (t) => {
  const { home, host, start, outside } = await openCluster(t);
  const jobs: (Peer & { uid: number })[] = [];
  for (const uid of [ALICE, BOB, 0])
    for (const member of [home, home, host, host]) jobs.push({ ...(await start(uid, member)), uid });
  const connections = jobs.flatMap((from): Connection[] => [
    ...jobs.map((to): Connection => [from, to, to.uid === from.uid]),
    [from, outside, true],
  ]);
  await expectAnswers(t, connections);
});

test.serial("an address that passes to another user's job after an agent restart changes sides", async (t) => {
  const { home, host, start } = await openCluster(t);
  const [alices, bobs, passed] = [await start(ALICE, host), await start(BOB, host), await start(ALICE, home)];
  const expectOnlyFrom = (allowed?: Peer) =>
    expectAnswers(
      t,
      [alices, bobs].map((from) => [from, passed, from === allowed]),
    );
  await expectOnlyFrom(alices);
  await home.restart().placeOwnJob(passed.address, ['v3-1'], BOB);
  await expectOnlyFrom(bobs);
  await home.restart().placeOwnJob(passed.address, [], undefined);
  await expectOnlyFrom();
});

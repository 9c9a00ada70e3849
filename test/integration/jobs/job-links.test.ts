// Tests the links, routes and rules of jobs in real network namespaces, by reading them back with `ip`.
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { once } from 'node:events';
import { setTimeout as wait } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { JobLinks } from '#runtime/jobs/job/linux/job-links.ts';
import { isNetworkUnused } from '#runtime/jobs/job/linux/unused-network.ts';
import { openNamespace, removeNamespace } from '#runtime/system/linux/net/netns.ts';
import { runCommand } from '#runtime/system/linux/process/run-command.ts';

const ADDRESS = '198.18.0.7';

function network(t: ExecutionContext, label: string) {
  const file = (name: string) => `/run/plumpos-links-${process.pid}-${label}/${name}`;
  const overlay = openNamespace(file('overlay'));
  const links = new JobLinks(overlay, 'fd00::1');
  const job = { namespace: file('job'), veth: 'v0badcafe-1' };
  t.teardown(() => {
    links[Symbol.dispose]();
    overlay[Symbol.dispose]();
    for (const name of ['job', 'overlay']) removeNamespace(file(name));
  });
  const ip = (command: string) => overlay.run(() => runCommand('ip', command.split(' ')));
  const ipInJob = (command: string) => {
    using inside = openNamespace(job.namespace);
    return inside.run(() => runCommand('ip', command.split(' ')));
  };
  return { links, job, ip, ipInJob };
}

test('a job gets its address, gateway and MTU, and making its network again changes nothing', async (t) => {
  const { links, job, ip, ipInJob } = network(t, 'make');
  for (let round = 0; round < 2; round++) {
    await links.make(job, ADDRESS);
    t.regex(await ipInJob('address show eth0'), /mtu 1380 [^]*02:00:00:00:00:02 [^]*inet 198.18.0.7\/32/);
    t.regex(await ipInJob('route'), /^default via 169.254.1.1 dev eth0 .*\n169.254.1.1 dev eth0 scope link/);
    t.regex(await ipInJob('neighbour'), /^169.254.1.1 dev eth0 lladdr 02:00:00:00:00:01 PERMANENT/);
    t.regex(await ipInJob('link show lo'), /,UP/);
    t.regex(await ip(`link show ${job.veth}`), /mtu 1380 .*state DOWN/);
  }
});

test("the route to a job is a blackhole until the job's link is up", async (t) => {
  const { links, job, ip } = network(t, 'route');
  await links.make(job, ADDRESS);
  await links.route(ADDRESS, { device: job.veth });
  t.regex(await ip('route'), /^blackhole 198.18.0.7/);
  await links.linkUp(job, ADDRESS, undefined);
  t.regex(await ip('route'), /^198.18.0.7 dev v0badcafe-1 /);
  for (const to of [{ device: job.veth }, 'nowhere'] as const) {
    await links.route(ADDRESS, to);
    await links.unroute(ADDRESS);
    await links.unroute(ADDRESS);
    t.is(await ip('route'), '');
  }
});

test("a guest's packets are routed by one rule, and removing the guest leaves neither rule nor link", async (t) => {
  const { links, job, ip } = network(t, 'rule');
  await links.make(job, ADDRESS);
  // The loopback interface stands in for the tunnel, for which a test machine's kernel may lack the driver.
  for (let round = 0; round < 2; round++) await links.linkUp(job, ADDRESS, 'lo');
  t.deepEqual((await ip('rule')).match(/iif .*/g), [`iif ${job.veth} lookup ${2 ** 30 + 1}`]);
  t.regex(await ip('route show table 100001'), /^198.18.0.7 dev v0badcafe-1 /);
  for (let round = 0; round < 2; round++) await links.remove(job);
  t.notRegex((await ip('rule')) + (await ip('route show table all')), /v0badcafe/);
  while ((await ip('link')).includes(job.veth)) await wait(50);
});

test('the link of a removed job is deleted even if its namespace stays alive', async (t) => {
  const { links, job, ip } = network(t, 'held');
  await links.make(job, ADDRESS);
  using _held = openNamespace(job.namespace);
  await links.linkUp(job, ADDRESS, undefined);
  await links.remove(job);
  t.is(await ip('-o link show up'), '');
  while ((await ip('link')).includes(job.veth)) await wait(200);
});

async function connected(t: ExecutionContext, label: string) {
  const { links, job } = network(t, label);
  await links.make(job, ADDRESS);
  await links.linkUp(job, ADDRESS, undefined);
  t.true(isNetworkUnused(job.namespace));
  return openNamespace(job.namespace);
}

test('a network is used while it has a socket, and while a closed connection keeps its port', async (t) => {
  using inside = await connected(t, 'socket');
  for (const place of [{ path: '\0name' }, { port: 8080, exclusive: true }]) {
    const listener = inside.run(() => createServer().listen(place));
    t.false(isNetworkUnused(inside.path));
    await once(listener.close(), 'close');
    t.true(isNetworkUnused(inside.path));
  }
  // Otherwise a reset ends TIME-WAIT early, and a closed client answers a repeated ACK with one.
  inside.run(() => writeFileSync('/proc/sys/net/ipv4/tcp_rfc1337', '1'));
  const server = inside.run(() => createServer((peer) => peer.end()).listen({ port: 8080, exclusive: true }));
  await inside.run(() => runCommand('bash', ['-c', 'cat </dev/tcp/127.0.0.1/8080']));
  await once(server.close(), 'close');
  t.false(isNetworkUnused(inside.path));
});

test('a network is used once a packet has left it', async (t) => {
  using inside = await connected(t, 'packet');
  // The overlay's namespace has no route to this address, so the packet ends there.
  await inside.run(() => runCommand('bash', ['-c', 'echo >/dev/udp/192.0.2.2/9']));
  t.false(isNetworkUnused(inside.path));
});

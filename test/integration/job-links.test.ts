// Tests the links, routes and rules of jobs in real network namespaces, by reading them back with `ip`.
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { setTimeout as wait } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { JobLinks } from '#runtime/job/linux/job-links.ts';
import { openNamespace, removeNamespace } from '#runtime/linux/netns.ts';
import { runCommand } from '#runtime/linux/run-command.ts';

const ADDRESS = '198.18.0.7';

function network(t: ExecutionContext, label: string) {
  const file = (name: string) => `/run/plumpos-links-${process.pid}-${label}/${name}`;
  const overlay = openNamespace(file('overlay'));
  const links = new JobLinks(overlay, 'fd00::1');
  const job = { namespace: file('job'), veth: 'v0badcafe-1' };
  t.teardown(() => {
    links[Symbol.dispose]();
    overlay[Symbol.dispose]();
    for (const name of ['job', 'next', 'overlay']) removeNamespace(file(name));
  });
  const ip = (command: string) => overlay.run(() => runCommand('ip', command.split(' ')));
  const ipInJob = (command: string, { namespace } = job) => {
    using inside = openNamespace(namespace);
    return inside.run(() => runCommand('ip', command.split(' ')));
  };
  const next = { namespace: file('next'), veth: 'v0badf00d-1' };
  return { links, job, next, ip, ipInJob };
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
  t.deepEqual(links.vethsOf('0badcafe'), []);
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

const USE = { owner: 'alice', address: ADDRESS };

test("the next job of a user takes over an ended job's network, with its own name and address", async (t) => {
  const { links, job, next, ip, ipInJob } = network(t, 'reuse');
  await links.make(job, ADDRESS);
  await links.linkUp(job, ADDRESS, undefined);
  // The kernel frees the netlink socket that configured the namespace after an RCU grace period.
  while (!isWithoutSockets(job.namespace)) await wait(20);
  await links.remove(job, USE);
  t.false(await links.reuse(next, { ...USE, owner: 'bob' }));
  t.true(await links.reuse(next, { ...USE, address: '198.18.0.8' }));
  await links.linkUp(next, '198.18.0.8', undefined);
  t.deepEqual((await ipInJob('address show eth0', next)).match(/inet \S+/g), ['inet 198.18.0.8/32']);
  t.regex(await ipInJob('route', next), /^default via 169.254.1.1 dev eth0 /);
  t.regex(await ipInJob('neighbour', next), /^169.254.1.1 dev eth0 .* PERMANENT/);
  t.regex(await ip('route'), /^198.18.0.8 dev v0badf00d-1 [^\n]*\n?$/);
  t.deepEqual([links.vethsOf('0badcafe'), links.vethsOf('0badf00d')], [[], [next.veth]]);
  await ip('address add 192.0.2.2/32 dev lo');
  await ip('link set lo up');
  using inside = openNamespace(next.namespace);
  const probe = inside.run(() => runCommand('bash', ['-c', ': </dev/tcp/192.0.2.2/9']));
  await t.throwsAsync(probe, { message: /refused/ }, 'packets pass in both directions');
});

test('a network in which a socket is left is not reused', async (t) => {
  const { links, job, next } = network(t, 'socket');
  await links.make(job, ADDRESS);
  while (!isWithoutSockets(job.namespace)) await wait(20);
  using inside = openNamespace(job.namespace);
  const server = inside.run(() => createServer().listen({ port: 8080, exclusive: true }));
  t.teardown(() => server.close());
  await links.remove(job, USE);
  t.false(await links.reuse(next, USE));
});

function isWithoutSockets(namespace: string): boolean {
  using inside = openNamespace(namespace);
  return inside.run(() => readFileSync('/proc/thread-self/net/sockstat', 'utf8')).startsWith('sockets: used 0');
}

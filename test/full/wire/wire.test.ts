// What members take from the network and put on it: the head's time, nothing of another cluster, and no clear text.
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { deriveKey } from '#runtime/common/model/derive-key.ts';
import { decodeJoinCode, encodeJoinCode } from '#runtime/common/model/join-code.ts';
import { killAgent } from '../../helpers/lab/agents.ts';
import { framesOf, kindOf } from '../../helpers/network/captured.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';

const root = path.resolve(import.meta.dirname, '../../..');
const lab = new LabUnderTest();
const capture = lab.file('capture.pcap');
const all = ['head', 'n1'];
const otherSecret = randomBytes(32);
const alive = (...names: string[]) => names.map((name) => `${name} alive`);

test.before(async () => {
  await lab.up('1', '--head', '--cpus', 'head=2', '--capture', capture);
  await lab.until(
    () => lab.as('head', 'alice', 'plumpos run --on n1 cat /etc/passwd'),
    ({ status }) => status === 0,
  );
});
test.after.always(() => lab[Symbol.asyncDispose]());

test.serial("a node whose clock is hours off adopts the head's time soon after it joins", async (t) => {
  const time = async (name: string) => Number(await lab.on(name, 'date', '+%s'));
  await lab.on('n1', 'sh', '-c', 'date -s "@$(($(date +%s) + 7200))"');
  // Restart the agent, which then checks the clock immediately, as after a boot.
  await lab.on('n1', 'sh', '-c', killAgent(false));
  const ahead = async () => (await time('n1')) - (await time('head'));
  t.true(Math.abs(await lab.until(ahead, (seconds) => Math.abs(seconds) < 5)) < 5);
  const living = async () => (await lab.states('head')).filter((state) => state.endsWith(' alive'));
  t.deepEqual(await lab.until(living, (states) => states.length === all.length), alive(...all));
});

// This also gives the last test the traffic of a partition, a departure and a job of a node.
test.serial('a node returns from a cut and from its power button, and runs a job on the head', async (t) => {
  await lab.ok('cut', 'n1');
  await lab.settle('head', ['head alive', 'n1 dead']);
  await lab.ok('mend');
  await lab.settle('head', alive(...all));
  await lab.ok('off', 'n1');
  t.true((await lab.states('head')).includes('n1 left'));
  await lab.ok('start', 'n1');
  await lab.on('head', 'plumpos', 'ctl', 'noblock');
  const run = () => lab.as('n1', 'plump', 'plumpos run --on head hostname');
  t.like(await lab.poll(run, ({ status }) => status === 0), { stdout: 'n1\n' });
});

test.serial('two clusters on the same network do not see each other', async (t) => {
  const append = `plumpos.join=${encodeJoinCode(otherSecret)}`;
  const [n2] = JSON.parse(await lab.ok('add', '1', '--append', append, '--json')) as { name: string }[];
  t.is(n2?.name, 'n2');
  // Each side must have heard and rejected the other, or their silence would prove nothing.
  for (const name of ['head', 'n2']) {
    const status = () => lab.on(name, 'sh', '-c', 'plumpos status || [ $? = 3 ]');
    await lab.until(status, (text) => text.includes('announcements with another key are heard'));
  }
  t.deepEqual(await lab.states('n2'), ['n2 alive']);
  t.deepEqual(
    (await lab.states('head')).filter((state) => state.startsWith('n2')),
    [],
  );
});

test.serial('DHCP and signed announcements are the only PlumpOS traffic in clear text', async (t) => {
  await lab.ok('down');
  t.deepEqual(lab.leftovers(), []);
  const secret = decodeJoinCode(readFileSync(path.join(root, 'cluster.key'), 'utf8').trim());
  const keys = [secret, otherSecret].map((one) => deriveKey(one, 'plumpos ssdp v1'));
  const kinds = new Map<string, number>();
  for (const frame of framesOf(capture)) {
    const kind = kindOf(frame, keys);
    kinds.set(kind, (kinds.get(kind) ?? 0) + 1);
  }
  for (const kind of ['DHCP', 'signed SSDP', 'WireGuard']) t.true(kinds.has(kind), `the capture has no ${kind}`);
  for (const kind of ['ARP', 'ICMP', 'ICMPv6', 'IGMP', 'DHCP', 'signed SSDP', 'WireGuard']) {
    t.log(`${kind}: ${kinds.get(kind) ?? 0} frames`);
    kinds.delete(kind);
  }
  t.deepEqual([...kinds], []);
});

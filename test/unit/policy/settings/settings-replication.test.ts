import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { sleep } from '#runtime/common/base/clock.ts';
import { makeLog } from '#runtime/common/base/log.ts';
import { PlumpError } from '#runtime/common/base/errors.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { SettingsFile } from '#runtime/policy/settings/job-settings.ts';
import { SettingsReplication } from '#runtime/policy/settings/settings-replication.ts';
import { memberEntry } from '../../../helpers/network/member-room.ts';
import { VirtualClock } from '../../../helpers/common/virtual-clock.ts';

/** Machines that replicate their settings. A reboot erases the state of every machine except a head. */
class Cluster {
  readonly clock = new VirtualClock();
  readonly events: string[] = [];
  /** The machines that still count as alive, but cannot be reached. */
  readonly silent = new Set<string>();
  /** How long a call to one of them takes to fail. */
  timeoutMs = 0;
  readonly #directory: string;
  readonly #machines = new Map<string, { settings: SettingsFile; replication: SettingsReplication; overlay: string }>();
  #boots = 0;

  constructor(t: ExecutionContext) {
    this.#directory = mkdtempSync(path.join(tmpdir(), 'replication-'));
    t.teardown(() => rmSync(this.#directory, { recursive: true }));
  }

  boot(name: string): SettingsFile {
    this.off(name);
    const boot = `${++this.#boots}`;
    const stateDirectory = path.join(this.#directory, `${name}-${name.startsWith('head') ? '' : boot}`);
    mkdirSync(stateDirectory, { recursive: true });
    const overlay = `fd00::${boot}`;
    const settings = new SettingsFile(path.join(stateDirectory, 'settings.json'), {});
    const replication = new SettingsReplication({
      settings,
      stateDirectory,
      boot,
      members: () => this.#views(overlay),
      tell: async (member, own) => {
        const [holder = '', there] = [...this.#machines].find(([, machine]) => machine.overlay === member) ?? [];
        if (this.silent.has(holder) && this.timeoutMs > 0) await sleep(this.clock, this.timeoutMs);
        if (there === undefined || this.silent.has(holder)) throw new PlumpError('PLUMP_UNREACHABLE', 'it is off');
        return there.replication.exchange(overlay, own);
      },
      clock: this.clock,
      log: makeLog({ write: () => {}, wall: () => 0, level: 'error', readable: false }),
      events: {
        publish: (type: string, text: string) => {
          this.events.push(`${name} ${type}: ${text}`);
        },
      },
    });
    this.#machines.set(name, { settings, replication, overlay });
    return settings;
  }

  replicationOf(name: string): SettingsReplication {
    return this.#machines.get(name).replication;
  }

  /** Lets ten seconds pass, and returns what `read` gave at the moment when the promise resolved. */
  async after<T>(promise: Promise<T>, read = (value: T): unknown => value): Promise<unknown> {
    const result = promise.then(read);
    await this.clock.passGently(10_000);
    return await result;
  }

  off(name: string): void {
    this.#machines.get(name)?.replication[Symbol.dispose]();
    this.#machines.delete(name);
  }

  #views(self: string): NodeView[] {
    return [...this.#machines].map(([name, { overlay }]) => {
      const kind = name.startsWith('head') ? 'head' : 'node';
      const mac = `52:54:00:00:00:0${name.at(-1)}`;
      const entry = memberEntry(0, { name, overlay, kind, macs: [mac] });
      return { ...entry, state: 'alive', addresses: [], self: overlay === self, silentMs: 0 };
    });
  }
}

test('a diskless node gets its settings back after a reboot', async (t) => {
  const cluster = new Cluster(t);
  cluster.boot('head0');
  cluster.boot('n1').set({ block: true, speed: 900 });
  await cluster.clock.passGently(5000);
  const again = cluster.boot('n1');
  t.deepEqual(again.stored(), {});
  await cluster.clock.passGently(5000);
  t.deepEqual(again.stored(), { block: true, speed: 900 });
  t.deepEqual(cluster.events, ['n1 settings.back: settings of this machine came back from head0: block, speed']);
});

test("a rebooted node's callers wait until its settings are back, but not for a silent holder", async (t) => {
  for (const silent of [[], ['n2']]) {
    const cluster = new Cluster(t);
    cluster.timeoutMs = 60_000;
    for (const name of ['head0', 'n2']) cluster.boot(name);
    cluster.boot('n1').set({ block: true });
    await cluster.clock.passGently(5000);
    for (const name of silent) cluster.silent.add(name);
    const again = cluster.boot('n1');
    t.deepEqual(await cluster.after(cluster.replicationOf('n1').untilRestored(), () => again.stored()), {
      block: true,
    });
  }
});

test('a change counts as saved on a head, and on a node once a holder has it', async (t) => {
  const cluster = new Cluster(t);
  const settings = cluster.boot('n1');
  const isSaved = (speed: number) => (settings.set({ speed }), cluster.after(cluster.replicationOf('n1').isSaved()));
  t.false(await isSaved(901));
  cluster.boot('head0');
  t.true(await isSaved(902));
  cluster.silent.add('head0');
  t.false(await isSaved(903));
  t.true(await cluster.replicationOf('head0').isSaved());
});

test('every holder has the last change of a node that is switched off right after it', async (t) => {
  const holders = ['head0', 'n2', 'n3', 'n4', 'n5', 'n6'];
  for (const survivor of holders) {
    const cluster = new Cluster(t);
    for (const name of holders) cluster.boot(name);
    const first = cluster.boot('n1');
    await cluster.clock.passGently(5000);
    first.set({ speed: 900 });
    first.set({ block: true });
    await cluster.clock.passGently(0);
    for (const name of holders) if (name !== survivor) cluster.off(name);
    const again = cluster.boot('n1');
    await cluster.clock.passGently(5000);
    t.deepEqual(again.stored(), { speed: 900, block: true }, survivor);
  }
});

test('a change reaches the other holders while four are unreachable', async (t) => {
  const cluster = new Cluster(t);
  for (const name of ['head0', 'n2', 'n3', 'n4']) {
    cluster.boot(name);
    cluster.silent.add(name);
  }
  cluster.boot('n5');
  cluster.boot('n1').set({ block: true });
  await cluster.clock.passGently(0);
  const again = cluster.boot('n1');
  await cluster.clock.passGently(5000);
  t.deepEqual(again.stored(), { block: true });
});

test('a change reaches the last holder while eight others time out', async (t) => {
  const cluster = new Cluster(t);
  cluster.timeoutMs = 5000;
  for (const name of ['head0', 'head2', 'head3', 'head4', 'n5', 'n6', 'n7', 'n8']) {
    cluster.boot(name);
    cluster.silent.add(name);
  }
  cluster.boot('n9');
  cluster.boot('n1').set({ block: true });
  await cluster.clock.passGently(30_000);
  for (const name of cluster.silent) cluster.off(name);
  const again = cluster.boot('n1');
  await cluster.clock.passGently(5000);
  t.deepEqual(again.stored(), { block: true });
});

test('the newest replica wins, but settings changed since boot are kept', async (t) => {
  const cluster = new Cluster(t);
  for (const name of ['head0', 'n2']) cluster.boot(name);
  const first = cluster.boot('n1');
  first.set({ block: true });
  await cluster.clock.passGently(5000);
  cluster.off('head0');
  first.set({ speed: 900, block: undefined });
  first.set({ stay: true });
  await cluster.clock.passGently(5000);
  cluster.boot('head0');
  const again = cluster.boot('n1');
  again.set({ speed: 500 });
  await cluster.clock.passGently(5000);
  t.deepEqual(again.stored(), { stay: true, speed: 500 });
  const third = cluster.boot('n1');
  await cluster.clock.passGently(5000);
  t.deepEqual(third.stored(), { stay: true, speed: 500 }, 'the merged settings were replicated');
});

/** Leaves head0 and head2 switched off, with replicas of n1 that have the same version and differ in speed. */
async function withTiedReplicas(t: ExecutionContext): Promise<Cluster> {
  const cluster = new Cluster(t);
  for (const [head, speed] of [
    ['head0', 900],
    ['head2', 500],
  ] as const) {
    cluster.boot(head);
    cluster.boot('n1').set({ speed });
    await cluster.clock.passGently(5000);
    cluster.off(head);
    cluster.off('n1');
  }
  return cluster;
}

test('a holder that returns with an equally new replica does not change a running node', async (t) => {
  const cluster = await withTiedReplicas(t);
  cluster.boot('head2');
  const settings = cluster.boot('n1');
  await cluster.clock.passGently(5000);
  cluster.boot('head0');
  await cluster.clock.passGently(5000);
  t.deepEqual(settings.stored(), { speed: 500 });
});

test('two equally new replicas do not displace a newer one on a holder that is off', async (t) => {
  const cluster = await withTiedReplicas(t);
  const bootWith = async (...heads: string[]) => {
    for (const name of ['n1', 'head0', 'head2', 'head3']) cluster.off(name);
    for (const head of heads) cluster.boot(head);
    const settings = cluster.boot('n1');
    await cluster.clock.passGently(5000);
    return settings;
  };
  const first = await bootWith('head2', 'head3');
  cluster.off('head2');
  first.set({ block: true });
  await cluster.clock.passGently(5000);
  await bootWith('head0', 'head2');
  t.deepEqual((await bootWith('head3', 'head0', 'head2')).stored(), { speed: 500, block: true });
});

test('a node settles on one of two equally new replicas from different boots', async (t) => {
  const cluster = await withTiedReplicas(t);
  for (const head of ['head0', 'head2']) cluster.boot(head);
  const settings = cluster.boot('n1');
  // Switch the node off if it keeps alternating, because that loop would block the virtual clock.
  settings.onChange(() => cluster.events.length > 20 && cluster.off('n1'));
  await cluster.clock.passGently(60_000);
  t.true(cluster.events.length <= 2, cluster.events.join('\n'));
  const again = cluster.boot('n1');
  await cluster.clock.passGently(5000);
  t.deepEqual(again.stored(), settings.stored());
  t.truthy(again.stored().speed);
});

test('a head reads its settings from its disk, not from replicas', async (t) => {
  const cluster = new Cluster(t);
  cluster.boot('n1');
  cluster.boot('head0').set({ stay: true });
  await cluster.clock.passGently(5000);
  const again = cluster.boot('head0');
  await cluster.clock.passGently(5000);
  t.deepEqual(again.stored(), { stay: true });
  t.deepEqual(cluster.events, []);
});

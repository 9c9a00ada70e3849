import test from 'ava';
import { ReplicaStore } from '#runtime/policy/settings/core/replica-store.ts';
import { replicaHolders } from '#runtime/policy/settings/core/replica-holders.ts';
import { untouched, withReplica, withSet } from '#runtime/policy/settings/core/own-replica.ts';
import type { SettingsReplica } from '#runtime/common/model/member/settings-replica.ts';

const MAC = '52:54:00:00:00:01';
const replica = (version: number, boot: string, settings: object): SettingsReplica => {
  return { mac: MAC, version, boot, settings: JSON.stringify(settings) };
};

test('the store keeps the newest replica and returns it to a sender with an older one', (t) => {
  const written: (readonly SettingsReplica[])[] = [];
  const store = new ReplicaStore([], (all) => written.push(all));
  t.is(store.exchange(replica(0, 'a', {}), [MAC]), undefined);
  t.deepEqual(written, [], 'a replica of version 0 is not stored');
  const first = replica(3, 'a', { block: true });
  t.is(store.exchange(first, [MAC]), undefined);
  t.deepEqual(written, [[first]]);
  t.deepEqual(store.exchange(replica(0, 'b', {}), [MAC]), first);
  t.deepEqual(
    store.exchange(replica(3, 'b', {}), [MAC]),
    first,
    'the same version from another boot is a different state',
  );
  t.is(store.exchange(replica(4, 'b', {}), [MAC]), undefined);
  t.deepEqual(new ReplicaStore(written.at(-1) ?? [], () => {}).exchange(first, [MAC]), replica(4, 'b', {}));
});

test('a member cannot exchange the settings of another machine', (t) => {
  const store = new ReplicaStore([], () => t.fail());
  t.throws(() => store.exchange(replica(9, 'a', {}), ['52:54:00:00:00:02']), { code: 'PLUMP_DENIED' });
});

test('a full store drops the least recently updated replica', (t) => {
  let all: readonly SettingsReplica[] = [];
  const store = new ReplicaStore([], (now) => (all = now));
  const macs = Array.from(
    { length: 4097 },
    (_, k) => `52:54:00:00:${k.toString(16).padStart(4, '0').replace(/^../, '$&:')}`,
  );
  for (const mac of macs) store.exchange({ ...replica(1, 'a', {}), mac }, macs);
  t.is(all.length, 4096);
  t.deepEqual([all[0]?.mac, all.at(-1)?.mac], [macs[1], macs.at(-1)]);
});

test('a rebooted machine adopts its replica and keeps the settings changed since boot', (t) => {
  const stored = { version: 7, boot: 'old', settings: { block: true, speed: 900 } };
  const fresh = untouched('new');
  t.deepEqual(withReplica(fresh, {}, stored, 'new'), {
    state: { version: 7, boot: 'old', touched: [] },
    settings: { block: true, speed: 900 },
  });
  const set = withSet(fresh, ['block'], 'new');
  t.deepEqual(withReplica(set, { block: false }, stored, 'new'), {
    state: { version: 8, boot: 'new', touched: ['block'] },
    settings: { block: false, speed: 900 },
  });
});

test('an older or equal replica is ignored, unless it is equal and from another boot', (t) => {
  const state = withSet(untouched('new'), ['block'], 'new');
  const settings = { block: true };
  t.is(withReplica(state, settings, { version: 1, boot: 'new', settings: {} }, 'new'), undefined);
  t.is(withReplica({ ...state, version: 2 }, settings, { version: 1, boot: 'old', settings: {} }, 'new'), undefined);
  t.like(withReplica(state, settings, { version: 1, boot: 'old', settings: { stay: true } }, 'new'), {
    state: { version: 2 },
    settings: { block: true, stay: true },
  });
});

test('all members of a small cluster hold a replica; in a large one the same few do after any reboot', (t) => {
  const member = (k: number, kind: 'node' | 'head', life = 1) => {
    return { overlay: `fd00::${life}:${k}`, kind, macs: [`52:54:00:00:01:${k}`], state: 'alive', self: false } as const;
  };
  const small = [...Array(4).keys()].map((k) => member(k, k === 0 ? 'head' : 'node'));
  t.is(replicaHolders(MAC, small).length, 4);
  t.is(
    replicaHolders(MAC, [
      { ...member(1, 'node'), self: true },
      { ...member(2, 'node'), state: 'dead' },
    ]).length,
    0,
  );
  const many = [...Array(200).keys()].map((k) => member(k, 'node'));
  const names = (all: readonly { readonly macs: readonly string[] }[]) => all.map(({ macs }) => macs[0]);
  const holders = replicaHolders(MAC, many);
  t.is(holders.length, 8);
  const again = many.map((view, k) => (holders.includes(view) ? member(k, 'node', 2) : view)).toReversed();
  t.deepEqual(names(replicaHolders(MAC, again)), names(holders));
  t.notDeepEqual(names(replicaHolders('52:54:00:00:00:09', many)), names(holders), 'another machine has other holders');
});

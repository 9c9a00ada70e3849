import test from 'ava';
import type { NodeLoad } from '#runtime/common/model/member/load-figures.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { MemberLoads } from '#runtime/policy/balance/member-loads.ts';
import { BalancedRoom } from '../../../helpers/policy/balanced-room.ts';
import { viewsOf } from '../../../helpers/jobs/move-room/room-member.ts';
import { VirtualClock } from '../../../helpers/common/virtual-clock.ts';
import { nodeLoad } from '#runtime/policy/balance/core/load/node-load.ts';

const FIGURES = { work: 250, speed: 5000, cpus: 2, freeMB: 300, blocked: false, pressed: false };

const node = (overlay: string, state: NodeView['state'] = 'alive') => ({ overlay, state }) as NodeView;

test('every member reports its own load and the load of all members known by gossip', async (t) => {
  const cluster = new BalancedRoom('n1', 'n2');
  cluster.knobs.set('home', { stay: true });
  cluster.knobs.set('n2', { block: true });
  await cluster.start('home', 3);
  await cluster.room.clock.passGently(10_000);
  const at = (on: string, of: string) => {
    const known = cluster.at(on).loadOf(cluster.room.member(of).host.overlay);
    return known && nodeLoad(known.figures, known.ageMs);
  };
  for (const on of ['home', 'n1', 'n2']) {
    t.like(at(on, 'home'), { load: 300, utilisation: 100, speed: 10_000, blocked: false }, on);
    t.like(at(on, 'n1'), { load: 0, utilisation: 0 }, on);
    t.like(at(on, 'n2'), { load: 0, blocked: true }, on);
  }
  t.is(at('home', 'home')?.loadAgeMs, 0);
  t.is(cluster.at('home').loadOf('fd00::77'), undefined);
  t.is(viewsOf([...cluster.room.members.values()], cluster.room.member('n1').host.overlay).length, 3);
});

test('load is work per CPU of standard speed, and utilisation is at most 100 %', (t) => {
  t.deepEqual(nodeLoad(FIGURES, 1234.5), {
    load: 250,
    cores: 2,
    coreSpeed: 5000,
    utilisation: 100,
    speed: 5000,
    freeMB: 300,
    blocked: false,
    pressed: false,
    loadAgeMs: 1235,
  });
  t.like(nodeLoad({ ...FIGURES, work: 100, speed: 20_000 }, 0), { load: 25, utilisation: 50 });
});

test('a member missing from gossip is asked once, and its reply is cached for ten seconds', async (t) => {
  const clock = new VirtualClock();
  const asked: string[] = [];
  const known = new Map<string, NodeLoad>([['a', nodeLoad(FIGURES, 0)]]);
  const ask = async (member: string) => {
    asked.push(member);
    return { ...FIGURES, work: 100 };
  };
  const loads = new MemberLoads({ known: (member) => known.get(member), ask, clock });
  const nodes = [node('a'), node('b'), node('c', 'dead')];
  t.deepEqual(
    loads.views(nodes).map(({ load }) => load),
    [250, undefined, undefined],
  );
  await Promise.all([loads.ask(nodes), loads.ask(nodes)]);
  await loads.ask(nodes);
  t.deepEqual(asked, ['b']);
  clock.pass(4000);
  t.deepEqual(
    loads.views(nodes).map(({ load, loadAgeMs }) => [load, loadAgeMs]),
    [
      [250, 0],
      [100, 4000],
      [undefined, undefined],
    ],
  );
  clock.pass(7000);
  t.is(loads.views(nodes)[1]?.load, undefined);
  await loads.ask(nodes);
  t.deepEqual(asked, ['b', 'b']);
});

test('a named member is always asked, and fields that only its reply has survive newer gossip', async (t) => {
  const clock = new VirtualClock();
  const loads = new MemberLoads({
    known: () => nodeLoad({ ...FIGURES, work: 50 }, 500),
    ask: async () => ({ ...FIGURES, unusedMB: 7 }),
    clock,
  });
  await loads.ask([node('a')], 'a');
  t.like(loads.views([node('a')])[0], { load: 250, unusedMB: 7 });
  clock.pass(2000);
  t.like(loads.views([node('a')])[0], { load: 50, unusedMB: 7 });
});

test('a silent or failing member delays a listing by at most a second, and only once', async (t) => {
  const clock = new VirtualClock();
  let asked = 0;
  const silent = Promise.withResolvers<undefined>();
  const loads = new MemberLoads({
    known: () => undefined,
    ask: (member) => {
      asked++;
      return member === 'refuses' ? Promise.reject(new Error('no')) : silent.promise;
    },
    clock,
  });
  const nodes = [node('silent'), node('refuses')];
  const waited = loads.ask(nodes);
  await clock.passGently(1000);
  await waited;
  silent.resolve(undefined);
  await clock.passGently(1);
  await loads.ask(nodes);
  t.is(asked, 2);
  t.deepEqual(loads.views(nodes), nodes);
});

test('a member with SMT shows its physical cores and the speed of a job that has one to itself', (t) => {
  const layout = { cores: 1, fastCores: 1, fastPercent: 160, slowPercent: 160 };
  t.like(nodeLoad({ ...FIGURES, layout }, 0), { load: 250, speed: 5000, cores: 1, coreSpeed: 8000 });
});

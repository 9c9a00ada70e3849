// Tests the membership protocol in simulated clusters.
import test from 'ava';
import { minSuspicionMs, suspicionMs } from '#runtime/network/membership/core/suspicion.ts';
import { LAN } from '#runtime/network/membership/core/settings.ts';
import { PROTOCOL } from '#runtime/common/model/member/member.ts';
import { cluster, MemberRoom, memberEntry, type Simulated } from '../../../../helpers/network/member-room.ts';

const types = (member: Simulated, of: Simulated) =>
  member.events.filter((event) => event.entry.id === of.entry.id).map((event) => event.type);

test('three members that discover each other form one cluster', (t) => {
  const room = new MemberRoom(1);
  room.fill(3, 1);
  t.true(room.until(() => room.allSee('alive'), 10) <= 3);
  t.deepEqual(
    room
      .at(0)
      .membership.views()
      .map((view) => view.self),
    [true, false, false],
  );
});

test('a power failure is detected within 10 seconds, without false deaths', (t) => {
  const all: number[] = [];
  for (const size of [2, 3, 4, 5, 8, 14]) {
    for (let seed = 1; seed <= 20; seed++) {
      const room = cluster(seed, size);
      room.at(1).on = false;
      const periods = room.until(() => room.allSee('dead', room.running(), [room.at(1)]), 40);
      all.push(periods);
      t.deepEqual(room.wronglyDead(), []);
    }
  }
  all.sort((a, b) => a - b);
  t.log(`periods until all members know: median ${all[all.length >> 1]}, maximum ${all.at(-1)}`);
  t.true((all[0] ?? 0) >= 3 && (all[all.length >> 1] ?? 99) <= 6 && (all.at(-1) ?? 99) <= 10, String(all));
});

test('a member that leaves is seen as left at once, is never declared dead, and can rejoin', (t) => {
  const room = cluster(3, 5);
  const leaver = room.at(2);
  leaver.membership.leave();
  room.clock.pass(10);
  const others = room.members.filter((member) => member !== leaver);
  t.true(room.allSee('left', others, [leaver]));
  room.clock.pass(60_000);
  t.true(room.allSee('left', others, [leaver]));
  t.deepEqual(leaver.membership.views()[0]?.state, 'left');
  leaver.membership.rejoin();
  t.true(room.until(() => room.allSee('alive'), 10) <= 3);
});

test('200 members converge with 5 % loss, have no false deaths, and detect ten real ones', (t) => {
  const room = new MemberRoom(7);
  room.loss = 0.05;
  room.fill(200);
  const together = room.until(() => room.allSee('alive'), 60);
  const sent = room.datagrams;
  room.clock.pass(60_000);
  t.deepEqual(room.wronglyDead(), []);
  t.log(
    `converged in ${together} periods; idle: ${((room.datagrams - sent) / 200 / 60).toFixed(1)} datagrams a second each`,
  );
  t.true(together <= 30);
  const dead = room.members.slice(0, 10);
  for (const member of dead) member.on = false;
  const detected = room.until(() => room.allSee('dead', room.running(), dead), 60);
  t.log(`ten deaths known to all in ${detected} periods`);
  t.true(detected <= 40);
  t.deepEqual(room.wronglyDead(), []);
});

test('members starved of CPU, whose timers and datagrams are seconds late, are not declared dead', (t) => {
  const room = new MemberRoom(11);
  room.fill(200);
  room.until(() => room.allSee('alive'), 60);
  for (const member of room.members.slice(0, 40)) starve(room, member, 3000);
  room.clock.pass(45_000);
  t.deepEqual(room.wronglyDead(), []);
});

test('a small cluster in which every member is starved has no false deaths and detects a real one', (t) => {
  for (let seed = 1; seed <= 10; seed++) {
    const room = cluster(seed, 4);
    for (const member of room.members) starve(room, member, 2500);
    room.clock.pass(60_000);
    t.deepEqual(room.wronglyDead(), [], `seed ${seed}`);
    room.at(0).on = false;
    t.true(room.until(() => room.allSee('dead', room.running(), [room.at(0)]), 120) <= 90);
    t.deepEqual(room.wronglyDead(), [], `seed ${seed}`);
  }
});

/** Makes the member alternate between stalls of up to `maxMs` and short runs. */
function starve(room: MemberRoom, member: Simulated, maxMs: number): void {
  let until = 0;
  const next = () => {
    until = room.clock.now() + room.random() * maxMs;
    room.clock.after(until - room.clock.now() + 50 + room.random() * 500, next);
  };
  next();
  member.stall = () => Math.max(0, until - room.clock.now());
}

test('a member that wakes from a long suspension declares no other member dead', (t) => {
  const room = cluster(5, 5);
  const sleeper = room.at(4);
  const wake = room.clock.now() + 25_000;
  sleeper.stall = () => Math.max(0, wake - room.clock.now());
  room.clock.pass(24_000);
  t.true(room.allSee('dead', room.members.slice(0, 4), [sleeper]));
  room.until(() => room.allSee('alive'), 30);
  t.deepEqual(
    types(sleeper, room.at(0)).filter((type) => type === 'dead'),
    [],
  );
});

test('the sides of a partition declare each other dead, and merge again when it heals', (t) => {
  for (const [size, half] of [
    [4, 1],
    [4, 2],
    [200, 100],
  ] as const) {
    const room = cluster(13, size);
    const left = new Set(room.members.slice(0, half));
    room.passes = (from, to) => left.has(from) === left.has(to);
    const [one, two] = [[...left], room.members.slice(half)];
    room.until(() => room.allSee('dead', one, two) && room.allSee('dead', two, one), 240);
    t.true(room.allSee('alive', one) && room.allSee('alive', two), 'each side stays together');
    room.clock.pass(60_000);
    room.passes = () => true;
    const healed = room.until(() => room.allSee('alive'), 60);
    t.log(`${size} members: merged ${healed} periods after the partition ended`);
    t.true(healed <= 30);
  }
});

test('the death reports of a member that was cut off are not believed by the others', (t) => {
  for (let seed = 0; seed < 20; seed++) {
    const room = cluster(seed, 4);
    const lonely = room.at(0);
    room.passes = (from, to) => (from === lonely) === (to === lonely);
    room.clock.pass(20_000);
    room.passes = () => true;
    room.until(() => room.allSee('alive'), 30);
    const others = room.members.slice(1);
    for (const member of others)
      for (const other of others) t.false(types(member, other).includes('dead'), `${seed}: ${member.entry.name}`);
  }
});

test('a broken link between two members causes no death, because indirect probes succeed', (t) => {
  const room = cluster(17, 4);
  const pair = new Set([room.at(0), room.at(1)]);
  room.passes = (from, to) => !(pair.has(from) && pair.has(to));
  room.clock.pass(60_000);
  t.true(room.allSee('alive'));
  t.deepEqual(room.wronglyDead(), []);
});

test('an agent restarted with the same key is the same member, without a death', (t) => {
  const room = cluster(19, 3);
  const before = room.at(1);
  before.membership.change({ name: 'renamed' });
  room.clock.pass(3000);
  before.on = false;
  before.membership[Symbol.dispose]();
  room.members.splice(1, 1);
  const after = room.add(memberEntry(1));
  room.introduce(after, room.at(0));
  room.until(
    () =>
      room.allSee('alive') &&
      room
        .at(0)
        .membership.views()
        .some((view) => view.name === 'm1'),
    10,
  );
  t.is(room.at(0).membership.views().length, 3);
  t.deepEqual(room.wronglyDead(), []);
});

test('the old entry of a rebooted machine is replaced by the one with its new key', (t) => {
  const room = cluster(23, 4);
  const old = room.at(2);
  old.on = false;
  const reborn = room.add(memberEntry(50, { macs: old.entry.macs, booted: old.entry.booted + 1000 }));
  room.introduce(reborn, room.at(0));
  const periods = room.until(() => room.running().every((member) => member.membership.views().length === 4), 30);
  t.true(periods <= 8, `${periods} periods`);
  t.true(room.allSee('alive'));
  t.true(types(room.at(0), old).includes('replaced'));
});

test('a machine that left and came back under a new key has one entry, whichever key is smaller', (t) => {
  for (const key of [10, 50]) {
    const room = cluster(24, 3);
    const old = room.add(memberEntry(25));
    room.introduce(old, room.at(0));
    room.until(() => room.allSee('alive'), 30);
    old.membership.leave();
    room.clock.pass(5000);
    old.on = false;
    const { macs, booted } = old.entry;
    const back = room.add(memberEntry(key, { macs, booted }));
    room.introduce(back, room.at(0));
    room.clock.pass(20_000);
    for (const { membership } of [0, 1, 2].map((i) => room.at(i))) t.is(membership.views().length, 4);
    t.false(room.at(0).events.some((event) => event.type === 'twice'));
  }
});

test('a machine that returns after a power failure does not slow down the detection of the next failure', (t) => {
  const room = cluster(12, 5);
  const { macs, booted } = room.at(1).entry;
  room.at(1).on = false;
  room.until(() => room.allSee('dead', room.running(), [room.at(1)]), 40);
  room.introduce(room.add(memberEntry(50, { macs, booted: booted + 1000 })), room.at(0));
  room.clock.pass(60_000);
  for (const { membership } of room.running()) t.true(membership.health <= 1, `${membership.health}`);
  room.at(2).on = false;
  const periods = room.until(() => room.allSee('dead', room.running(), [room.at(2)]), 60);
  t.true(periods <= 10, `${periods}`);
});

test('two machines with the same MAC or address both stay, and an event reports the conflict', (t) => {
  const room = cluster(29, 3);
  const clone = room.add(memberEntry(60, { macs: room.at(0).entry.macs }));
  const thief = room.add(memberEntry(61, { endpoints: room.at(1).entry.endpoints }));
  room.introduce(clone, room.at(0));
  room.introduce(thief, room.at(1));
  room.clock.pass(20_000);
  t.true(room.allSee('alive'));
  t.deepEqual(room.wronglyDead(), []);
  const conflicts = room
    .at(2)
    .events.flatMap((event) => (event.type === 'twice' ? [`${event.what} ${event.value}`] : []));
  t.deepEqual(conflicts.sort(), ['address 10.0.0.1', 'mac 52:54:00:00:00:00']);
});

test('a member of another protocol is listed as incompatible with its image, and never used', (t) => {
  const room = cluster(37, 3);
  const here = room.at(0);
  const alien = memberEntry(70);
  here.membership.foreign(alien.overlay, 9, 'other');
  t.is(here.membership.views().length, 3, 'a sender that was never announced is ignored');
  here.membership.meet({ id: alien.id, overlay: alien.overlay });
  here.membership.foreign(alien.overlay, 9, 'other');
  const view = here.membership.views().find((one) => one.id === alien.id);
  t.like(view, { state: 'incompatible', protocol: 9, image: 'other' });
  here.membership.receive(room.at(1).entry.overlay, { kind: 'gossip' }, [
    {
      id: memberEntry(71).id,
      state: 'alive',
      incarnation: 1,
      by: '',
      entry: memberEntry(71, { protocol: PROTOCOL + 1 }),
    },
  ]);
  t.is(room.sees(here, { ...here, entry: memberEntry(71) }), 'incompatible');
  room.clock.pass(120_000);
  t.is(here.membership.views().length, 3, 'silent incompatible members are removed');
});

test("a change of a member's entry reaches all members", (t) => {
  const room = cluster(41, 50);
  room.at(9).membership.change({ endpoints: [{ address: '10.9.9.9', port: 7904, prefix: 24 }], role: 'server' });
  const knows = (member: Simulated) => member.membership.views().some((view) => view.addresses[0] === '10.9.9.9');
  t.true(room.until(() => room.members.every(knows), 20) <= 6);
});

test('updates about unknown dead members leave no trace, and announced members cause bounded traffic', (t) => {
  const room = cluster(43, 3);
  const here = room.at(0);
  for (let i = 0; i < 5000; i++) {
    here.membership.meet({ id: memberEntry(1000 + i).id, overlay: `fd00::f:${i.toString(16)}` });
    here.membership.receive('fd00::bad', { kind: 'ack', seq: i }, [
      { id: memberEntry(9000 + i).id, state: 'dead', incarnation: 9, by: 'x' },
    ]);
  }
  const sent = room.datagrams;
  room.clock.pass(10_000);
  t.is(here.membership.views().length, 3);
  t.true(room.datagrams - sent < 10 * 40, 'contacts with announced members are rate limited');
});

test('suspicion timeouts follow the formulas', (t) => {
  t.is(suspicionMs(0, 2, 5000, 20_000), 20_000);
  t.is(suspicionMs(2, 2, 5000, 20_000), 5000);
  t.is(suspicionMs(0, 0, 5000, 20_000), 5000);
  t.true(suspicionMs(1, 2, 5000, 20_000) < 12_000);
  t.is(minSuspicionMs(LAN, 4), 3000);
  t.is(minSuspicionMs(LAN, 1000), 9000);
});

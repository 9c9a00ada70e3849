// What a member's role and CPU limit do to its guests over time.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import test, { type ExecutionContext } from 'ava';
import type { GuestRecord } from '#runtime/jobs/host/core/guest-record.ts';
import type { CgroupLimits } from '#runtime/jobs/host/linux/guest-cgroup.ts';
import { Restraint } from '#runtime/jobs/host/resources/restraint.ts';
import { MAX_FROZEN_MS } from '#runtime/policy/pools/eviction.ts';
import { Pool } from '#runtime/policy/pools/pool.ts';
import { SettingsFile } from '#runtime/policy/settings/job-settings.ts';
import { VirtualClock } from '../../../helpers/common/virtual-clock.ts';

const IDLE_MS = 300_000;

/** A guest whose cgroup only remembers what was written to it. */
class FakeGuest {
  readonly ref;
  readonly paths;
  readonly cgroup;
  readonly restraint: Restraint = new Restraint(this, undefined);
  record: Pick<GuestRecord, 'state'> = { state: 'running' };
  isFrozen = false;
  applied: CgroupLimits = {};

  constructor(id: string, folder: string) {
    mkdirSync(folder);
    this.ref = { home: 'home', id, generation: 1 };
    this.paths = { folder };
    this.cgroup = {
      directory: folder,
      cpuMs: 0,
      freeze: () => void (this.isFrozen = true),
      thaw: () => void (this.isFrozen = false),
      adjust: (limits: CgroupLimits) => void (this.applied = limits),
    };
  }

  get limits(): CgroupLimits {
    return { ...this.restraint.cpuLimit(undefined), nice: this.restraint.minNice };
  }
}

/** A member with two CPUs. The homes of its guests answer only when the test says so. */
class Member {
  readonly clock = new VirtualClock();
  readonly guests: FakeGuest[] = [];
  readonly requests: PromiseWithResolvers<void>[] = [];
  readonly events: string[] = [];
  readonly settings: SettingsFile;
  readonly #directory = mkdtempSync(`${tmpdir()}/pool-`);
  isTyping = false;
  watchdogs = 0;
  pool: Pool;

  constructor(t: ExecutionContext) {
    t.teardown(() => rmSync(this.#directory, { recursive: true }));
    this.settings = new SettingsFile(`${this.#directory}/settings.json`, {});
    this.pool = this.startPool(this.clock);
  }

  startPool(clock: VirtualClock): Pool {
    return new Pool({
      settings: this.settings,
      guests: () => this.guests,
      cpus: () => 2,
      takeAway: () => {
        const request = Promise.withResolvers<void>();
        this.requests.push(request);
        return request.promise;
      },
      startWatchdog: () => (this.watchdogs++, { [Symbol.dispose]: () => void this.watchdogs-- }),
      openInput: () => ({ wasUsed: () => this.isTyping, [Symbol.dispose]: () => {} }),
      awayFile: `${this.#directory}/away`,
      events: { publish: (type: string) => void this.events.push(type) },
      clock,
      log: { warn: (text: string) => void this.events.push(text), debug: () => {} },
    });
  }

  addGuest(): FakeGuest {
    const guest = new FakeGuest(`${this.guests.length}`, `${this.#directory}/${this.guests.length}`);
    this.guests.push(guest);
    return guest;
  }

  /** Becomes adaptive, takes a guest while the owner is away, and lets a second pass after the owner's return. */
  async ownerReturns(prepare: (guest: FakeGuest) => void = () => {}): Promise<FakeGuest> {
    this.settings.set({ role: 'adaptive' });
    await this.clock.passGently(IDLE_MS + 1000);
    const guest = this.addGuest();
    prepare(guest);
    this.isTyping = true;
    await this.clock.passGently(500);
    this.isTyping = false;
    return guest;
  }
}

test('only the roles that need one run a timer', (t) => {
  const { settings, clock, pool } = new Member(t);
  for (const role of ['single', 'server', 'half-duplex', 'off']) {
    settings.set({ role });
    t.is(clock.nextDue(), undefined, role);
    t.is(pool.refusal, ['single', 'server'].includes(role) ? undefined : `takes no guests (role ${role})`);
  }
});

test('an adaptive member opens after the idle time, and a restarted agent knows that', async (t) => {
  const member = new Member(t);
  member.settings.set({ role: 'adaptive' });
  await member.clock.passGently(IDLE_MS - 1000);
  t.regex(member.pool.refusal ?? '', /until its keyboard and mouse have been idle for 5 min/);
  await member.clock.passGently(2000);
  t.is(member.pool.refusal, undefined);
  t.is(member.startPool(new VirtualClock()).refusal, undefined);
});

test("guests are frozen within a second of the owner's return, and their homes are asked once", async (t) => {
  const member = new Member(t);
  const guest = await member.ownerReturns();
  t.like(member, { watchdogs: 1, events: ['guests.frozen'], guests: [{ isFrozen: true }] });
  await member.clock.passGently(30_000);
  t.is(member.requests.length, 1);
  member.guests.splice(member.guests.indexOf(guest), 1);
  member.requests[0]?.resolve();
  await member.clock.passGently(1000);
  t.is(member.watchdogs, 0);
});

test('a guest that cannot move continues at the lowest priority, is retried, and recovers later', async (t) => {
  const member = new Member(t);
  const guest = await member.ownerReturns();
  member.requests[0]?.reject(new Error('cantmove: locked'));
  await member.clock.passGently(1000);
  t.like(guest, { isFrozen: false, applied: { nice: 19 } });
  await member.clock.passGently(16_000);
  t.like(member, { watchdogs: 0, events: ['guests.frozen', 'guest.stays'], guests: [{ isFrozen: false }] });
  t.is(member.requests.length, 2);
  await member.clock.passGently(IDLE_MS);
  t.like(guest, { isFrozen: false, applied: { nice: 0 } });
});

test('a guest whose home never answers does not stay frozen', async (t) => {
  const member = new Member(t);
  const guest = await member.ownerReturns();
  await member.clock.passGently(MAX_FROZEN_MS);
  t.like(guest, { isFrozen: false, applied: { nice: 19 } });
});

test('the next agent thaws what a killed one had frozen', async (t) => {
  const member = new Member(t);
  const guest = await member.ownerReturns();
  member.settings.set({ idleSeconds: 0 });
  t.false(guest.isFrozen);
  guest.restraint.freeze();
  member.startPool(new VirtualClock());
  t.false(guest.isFrozen);
});

test('a guest that is arriving, or that CRIU has seized, is frozen as soon as that is over', async (t) => {
  const member = new Member(t);
  let isSeized = true;
  const guest = await member.ownerReturns((arriving) => (arriving.record = { state: 'prepared' }));
  t.deepEqual([guest.isFrozen, member.requests.length], [false, 0]);
  guest.record = { state: 'running' };
  guest.restraint.thawedFor(() => isSeized);
  await member.clock.passGently(1000);
  t.deepEqual([guest.isFrozen, member.requests.length], [false, 1]);
  isSeized = false;
  await member.clock.passGently(500);
  t.true(guest.isFrozen);
});

test('guests leave when the hours end', async (t) => {
  const member = new Member(t);
  const now = new Date(member.clock.wall());
  const zone = [[0, -60 * now.getUTCHours() - now.getUTCMinutes()]];
  member.settings.set({ role: 'adaptive', idleSeconds: 0, hours: '0:00-0:05', zone });
  const guest = member.addGuest();
  member.isTyping = true;
  await member.clock.passGently(230_000);
  t.deepEqual([member.pool.refusal, guest.isFrozen], [undefined, false]);
  await member.clock.passGently(71_000);
  t.deepEqual([member.pool.refusal, guest.isFrozen], ['takes guests only during 0:00-0:05 (role adaptive)', true]);
});

test('busy guests share what the others leave of the CPU limit, until it is lifted', async (t) => {
  const member = new Member(t);
  const wants = [100, 100, 10, 0].map((percent) => [member.addGuest(), percent] as const);
  member.settings.set({ cpuLimit: 40 });
  for (let second = 0; second < 3; second++) {
    for (const [guest, percent] of wants) guest.cgroup.cpuMs += 10 * Math.min(percent, guest.applied.cpuPercent ?? 100);
    await member.clock.passGently(1000);
  }
  t.deepEqual(
    member.guests.map(({ applied }) => applied.cpuPercent),
    [35, 35, 35, 35],
  );
  member.settings.set({ cpuLimit: 100 });
  t.true(member.guests.every(({ applied }) => applied.cpuPercent === undefined));
  await member.clock.passGently(2000);
  t.is(member.clock.nextDue(), undefined);
});

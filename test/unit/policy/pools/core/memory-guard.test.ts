// Which guest a member holds, sends away or leaves to be killed when its memory runs short.
import test from 'ava';
import { PlumpError } from '#runtime/common/base/errors.ts';
import {
  type GuardedGuest,
  MAX_HELD_MS,
  MemoryGuard,
  RETRY_DELAY_MS,
} from '#runtime/policy/pools/core/memory-guard.ts';
import { VirtualClock } from '../../../../helpers/common/virtual-clock.ts';

const MB = 2 ** 20;
const TOTAL_MB = 1024;
const SYSTEM_MB = 124;

class FakeGuest implements GuardedGuest {
  atHome = false;
  isLimitedByUser = false;
  isDumping = false;
  isHeld = false;
  isKilled = false;
  isHomeAway = false;
  mb = 0;
  limitBytes: number | undefined;
  /** Home's pending answer. */
  request: PromiseWithResolvers<void> | undefined;

  runs = () => !this.isDumping;
  hasOwnLimit = () => this.isLimitedByUser;
  size = () => this.mb * MB;
  memory = () => ({ used: this.size(), cache: 0 });
  hold = (isHeld: boolean) => void (this.isHeld = isHeld);
  limit = (bytes: number | undefined) => void (this.limitBytes = bytes);
  isOrphan = () => this.isHomeAway && !this.isKilled;
  end = () => void Object.assign(this, { isKilled: true, mb: 0 });
  leave = () => (this.request = Promise.withResolvers()).promise;
}

/** A member whose kernel enforces the guard's limits. */
class Member {
  readonly clock = new VirtualClock();
  guests: FakeGuest[] = [];
  protectedMB = 0;
  otherMB = SYSTEM_MB;
  diskSwapMB = 0;
  alarmBytes: number | undefined;
  guard = this.startGuard();
  ring: (() => void) | undefined;

  get usedMB(): number {
    return this.guests.reduce((sum, { mb }) => sum + mb, 0);
  }

  get availableMB(): number {
    return TOTAL_MB - this.otherMB - this.usedMB;
  }

  startGuard(): MemoryGuard {
    return new MemoryGuard({
      guests: () => this.guests,
      member: () => ({
        total: TOTAL_MB * MB,
        available: (this.availableMB + this.protectedMB) * MB,
        protectedCache: this.protectedMB * MB,
        diskSwap: this.diskSwapMB * MB,
      }),
      openAlarm: (ring) => {
        this.ring = ring;
        return {
          jobs: () => ({ used: this.usedMB * MB, cache: 0 }),
          set: (bytes) => void (this.alarmBytes = bytes),
          [Symbol.dispose]: () => void (this.alarmBytes = undefined),
        };
      },
      clock: this.clock,
      log: { warn: () => {}, debug: () => {} },
    });
  }

  add(fields: Partial<FakeGuest> = {}): FakeGuest {
    const guest = Object.assign(new FakeGuest(), fields);
    this.guests.push(guest);
    this.guard.guestAdded();
    return guest;
  }

  /** Lets the guests grow to this size in no time, except while the alarm throttles them. Held ones stop. */
  async grow(toMB: number, ...guests: FakeGuest[]): Promise<void> {
    const growing = () => guests.filter(({ mb, isHeld, isKilled }) => mb < toMB && !isHeld && !isKilled);
    while (growing().length > 0) {
      for (const guest of growing())
        if (++guest.mb * MB > (guest.limitBytes ?? Infinity)) Object.assign(guest, { isKilled: true, mb: 0 });
      if (this.usedMB * MB <= (this.alarmBytes ?? Infinity)) continue;
      this.ring?.();
      await this.clock.passGently(100);
    }
  }

  /** Lets the guest grow by 1 MB a second, for this long or until it is held. */
  async growSlowly(guest: FakeGuest, seconds: number): Promise<void> {
    for (let i = 0; i < seconds && !guest.isHeld; i++) {
      await this.grow(guest.mb + 1, guest);
      await this.clock.passGently(1000);
    }
  }

  async moveAway(guest: FakeGuest): Promise<void> {
    this.guests = this.guests.filter((other) => other !== guest);
    guest.request?.resolve();
    await this.clock.passGently(0);
  }

  async refuse(guest: FakeGuest): Promise<void> {
    guest.request?.reject(new PlumpError('PLUMP_REFUSED', 'locked'));
    await this.clock.passGently(0);
  }
}

test('a guest that grows faster than any poll is held while its dump still fits, and its larger neighbour runs on', async (t) => {
  const member = new Member();
  const [neighbour, grower] = [member.add({ mb: 600 }), member.add()];
  await member.grow(2048, grower);
  t.deepEqual([grower.isHeld, neighbour.isHeld], [true, false]);
  t.truthy(grower.request);
  t.true(member.availableMB >= 32 && member.availableMB <= 54, `${member.availableMB} MB are available`);
  t.true((member.alarmBytes ?? 0) > member.usedMB * MB, 'the neighbour and CRIU are not throttled');
});

test("the agent's protected cache does not count as room for a dump", async (t) => {
  const member = new Member();
  member.protectedMB = 60;
  await member.grow(2048, member.add());
  t.true(member.availableMB >= 16, `${member.availableMB} MB are available`);
});

test('guests that grow together leave one at a time, and only until there is room', async (t) => {
  const member = new Member();
  const guests = [member.add(), member.add(), member.add()];
  await member.grow(400, ...guests);
  const asked = () => guests.filter(({ request }) => request !== undefined);
  t.true(guests.every(({ isHeld }) => isHeld));
  await member.moveAway(asked()[0]!);
  await member.grow(400, ...member.guests);
  t.is(asked().length, 1);
  t.is(member.usedMB, 800);
});

test('a guest that cannot leave continues, and is killed only if it goes on growing', async (t) => {
  const member = new Member();
  const [neighbour, grower] = [member.add({ mb: 600 }), member.add({ mb: 240 })];
  await member.growSlowly(grower, 60);
  await member.refuse(grower);
  await member.grow(grower.mb + 10, grower);
  t.like(grower, { isHeld: false, isKilled: false });
  await member.grow(2048, grower);
  t.true(grower.isKilled);
  t.like(neighbour, { isHeld: false, limitBytes: undefined });
});

test('a guest that cannot leave keeps its limit when others take memory, and loses it when the shortage ends', async (t) => {
  const member = new Member();
  const guest = member.add();
  await member.grow(2048, guest);
  await member.refuse(guest);
  const { limitBytes } = guest;
  member.otherMB += 30;
  await member.clock.passGently(2 * RETRY_DELAY_MS);
  t.like(guest, { isHeld: false, limitBytes });
  member.otherMB = 0;
  await member.clock.passGently(1000);
  t.is(guest.limitBytes, undefined);
});

test("a small guest that cannot leave has room to grow although the PC's owner has taken the memory", async (t) => {
  const member = new Member();
  member.otherMB = 900;
  const guest = member.add({ mb: 95 });
  await member.growSlowly(guest, 60);
  await member.refuse(guest);
  await member.grow(guest.mb + 10, guest);
  t.false(guest.isKilled);
  await member.grow(2048, guest);
  t.true(guest.isKilled);
});

test('a guest that cannot leave swaps to a disk instead of being killed', async (t) => {
  const member = new Member();
  member.diskSwapMB = 1000;
  const guest = member.add();
  await member.grow(2048, guest);
  await member.refuse(guest);
  t.like(guest, { isHeld: false, limitBytes: undefined });
});

test("a guest stays held while its home's agent restarts, and then leaves", async (t) => {
  const member = new Member();
  const guest = member.add();
  await member.grow(2048, guest);
  const first = guest.request;
  first?.reject(new Error('connection refused'));
  await member.clock.passGently(5000);
  t.like(guest, { isHeld: true, limitBytes: undefined });
  t.not(guest.request, first);
});

test('a guest that could not leave and grows slowly is held again', async (t) => {
  const member = new Member();
  const guest = member.add({ mb: 840 });
  await member.growSlowly(guest, 60);
  await member.refuse(guest);
  await member.clock.passGently(RETRY_DELAY_MS);
  await member.growSlowly(guest, 10);
  t.like(guest, { isHeld: true, isKilled: false });
});

test('a guest whose home does not answer continues, unless its dump has begun', async (t) => {
  const member = new Member();
  const guest = member.add();
  await member.grow(2048, guest);
  guest.isDumping = true;
  await member.clock.passGently(2 * MAX_HELD_MS);
  t.true(guest.isHeld);
  guest.isDumping = false;
  await member.clock.passGently(1000);
  t.false(guest.isHeld);
  t.not(guest.limitBytes, undefined);
});

test('a job at home and a job with --mem are never held or limited', async (t) => {
  for (const fields of [{ atHome: true }, { isLimitedByUser: true }]) {
    const member = new Member();
    const [neighbour, job] = [member.add({ mb: 10 }), member.add(fields)];
    await member.grow(885, job);
    await member.clock.passGently(5000);
    t.like(job, { mb: 885, isHeld: false, limitBytes: undefined });
    t.false(neighbour.isHeld);
    t.is(member.alarmBytes === undefined, job.atHome);
  }
});

test('a member that has only jobs of its own sets no limit', async (t) => {
  const member = new Member();
  member.add({ atHome: true });
  t.is(member.alarmBytes, undefined);
  const guest = member.add();
  t.not(member.alarmBytes, undefined);
  await member.moveAway(guest);
  await member.clock.passGently(1000);
  t.is(member.alarmBytes, undefined);
  member.add();
  t.not(member.alarmBytes, undefined, 'the next guest is limited from its start');
});

test("an agent that stops releases its guests, and a new one lifts its predecessor's limits but not --mem", async (t) => {
  const member = new Member();
  const guest = member.add();
  await member.grow(2048, guest);
  member.guard[Symbol.dispose]();
  t.deepEqual([guest.isHeld, member.alarmBytes], [false, undefined]);
  guest.limitBytes = MB;
  const limited = Object.assign(new FakeGuest(), { isLimitedByUser: true, limitBytes: MB });
  member.guests.push(limited);
  member.startGuard();
  t.deepEqual([guest.limitBytes, limited.limitBytes], [undefined, MB]);
});

test('the largest orphan makes room for a guest that grows and cannot leave, and the other one stays', async (t) => {
  const member = new Member();
  const orphans = [100, 500].map((mb) => member.add({ mb, isHomeAway: true }));
  const grower = member.add();
  await member.grow(600, grower);
  await member.refuse(grower);
  await member.grow(600, grower);
  t.deepEqual(
    [...orphans, grower].map(({ mb }) => mb),
    [100, 0, 600],
  );
});

test("an orphan may fill its host, and is ended only when the host's own programs need the memory", async (t) => {
  const member = new Member();
  const orphan = member.add({ mb: 855, isHomeAway: true });
  await member.clock.passGently(60_000);
  t.false(orphan.isKilled);
  member.otherMB += 35;
  await member.clock.passGently(60_000);
  t.true(orphan.isKilled);
});

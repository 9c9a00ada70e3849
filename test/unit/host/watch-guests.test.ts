import { setImmediate as turn } from 'node:timers/promises';
import test from 'ava';
import { PlumpError } from '#runtime/base/errors.ts';
import { makeLog } from '#runtime/base/log.ts';
import { SerialQueue } from '#runtime/base/serial-queue.ts';
import type { Guest } from '#runtime/host/guest.ts';
import { GuestWatch } from '#runtime/host/watch-guests.ts';
import { VirtualClock } from '../../helpers/virtual-clock.ts';

const log = makeLog({ write: () => {}, wall: () => 0, level: 'error', readable: false });
const ref = { home: 'fd00::1', id: '0badcafe', generation: 1 };

/** A host with one guest whose program has ended. @param answers what home answers, one after the other: an error, or well */
async function tellings(...answers: readonly (PlumpError | undefined)[]): Promise<number> {
  const clock = new VirtualClock();
  const record = { state: 'running' };
  const guest = {
    ref,
    record,
    since: 0,
    atHome: false,
    queue: new SerialQueue(),
    cgroup: { populated: false, use: () => ({ outOfMemory: 0 }) },
    note: (change: object) => Object.assign(record, change),
    catchUp: () => {},
  } as unknown as Guest;
  const held = [guest];
  let told = 0;
  using _ = new GuestWatch({
    guests: { all: () => held, discard: async () => (held.pop(), {}), onCome: undefined },
    homeOf: () => ({
      exited: async () => {
        const answer = answers[told++];
        if (answer !== undefined) throw answer;
      },
      takeAway: async () => {},
      giveAway: async () => ({ outcome: 'stays' }),
    }),
    silentMs: () => 0,
    giveUpFiles: async () => {},
    clock,
    log,
  });
  for (let second = 0; second < 60; second++) {
    for (let step = 0; step < 10; step++) await turn();
    clock.pass(1000);
  }
  return told;
}

test('a home that does not answer is told again that its job ended, until it hears it', async (t) => {
  const silent = new PlumpError('PLUMP_UNREACHABLE', 'it does not answer');
  t.is(await tellings(silent, silent, undefined), 3);
});

test('a home that knows it already is not told for ever', async (t) => {
  t.is(await tellings(new PlumpError('PLUMP_DENIED', 'no job of this home is there')), 1);
});

test('a guest that does not go is tried again ever more rarely', async (t) => {
  const clock = new VirtualClock();
  const record = { state: 'over', spec: { orphanMs: 1000 } };
  const guest = { ref, record, since: 0, atHome: false, catchUp: () => {} } as unknown as Guest;
  let tries = 0;
  using _ = new GuestWatch({
    guests: {
      all: () => [guest],
      discard: async () => {
        tries++;
        throw new PlumpError('PLUMP_TIMEOUT', '1 tasks do not die');
      },
      onCome: undefined,
    },
    homeOf: () => ({ exited: async () => {}, takeAway: async () => {}, giveAway: async () => ({ outcome: 'stays' }) }),
    silentMs: () => Number.POSITIVE_INFINITY,
    giveUpFiles: async () => {},
    clock,
    log,
  });
  for (let second = 0; second < 3600; second++) {
    for (let step = 0; step < 5; step++) await turn();
    clock.pass(1000);
  }
  t.true(tries > 10 && tries < 25, `${tries} times in an hour`);
});

test('the files of a silent home are given up once, when the last of its guests is, and not before', async (t) => {
  const clock = new VirtualClock();
  const begun = clock.now();
  let held = [10_000, 60_000, 60_000].map((orphanMs, generation) => {
    const record = { state: 'dumped', spec: { orphanMs } };
    return { ref: { ...ref, generation }, record, since: 0, atHome: false, catchUp: () => {} } as unknown as Guest;
  });
  const givenUp: string[] = [];
  using _ = new GuestWatch({
    guests: {
      all: () => held,
      discard: async (gone) => ((held = held.filter((one) => one.ref !== gone)), {}),
      onCome: undefined,
    },
    homeOf: () => t.fail('nothing is told to it'),
    silentMs: () => clock.now() - begun,
    giveUpFiles: async (home) => void givenUp.push(home),
    clock,
    log,
  });
  clock.pass(50_000);
  t.deepEqual([held.length, givenUp], [2, []]);
  clock.pass(20_000);
  t.deepEqual([held.length, givenUp], [0, [ref.home]]);
});

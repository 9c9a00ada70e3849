import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import test from 'ava';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { makeLog } from '#runtime/common/base/log.ts';
import { SerialQueue } from '#runtime/common/base/serial-queue.ts';
import type { Guest } from '#runtime/jobs/host/guest.ts';
import { GuestLife } from '#runtime/jobs/host/core/guest-life.ts';
import { GuestWatch } from '#runtime/jobs/host/watch-guests.ts';
import { VirtualClock } from '../../../helpers/common/virtual-clock.ts';

const log = makeLog({ write: () => {}, wall: () => 0, level: 'error', readable: false });
const ref = { home: 'fd00::1', id: '0badcafe', generation: 1 };

function endedOrphans() {
  const causes = new Map();
  return { add: (ended, cause) => causes.set(ended, cause), causeOf: (ended) => causes.get(ended) };
}

/**
 * Watches one guest that has exited for a minute, and returns how often the exit was reported.
 * @param answers home's successive answers: an error, or undefined for success
 */
async function countExitReports(...answers: readonly (PlumpError | undefined)[]): Promise<number> {
  const clock = new VirtualClock();
  const record = { state: 'running' };
  const guest = {
    ref,
    record,
    since: 0,
    atHome: false,
    queue: new SerialQueue(),
    cgroup: { populated: false, outOfMemory: 0, pids: () => [], threads: () => [] },
    life: new GuestLife({ ref, state: 'running' }, (change) => Object.assign(record, change)),
    retrySave: () => {},
  } as unknown as Guest;
  const guests = [guest];
  let reports = 0;
  using _ = new GuestWatch({
    guests: {
      all: () => guests,
      discard: async () => (guests.pop(), {}),
      onAdded: undefined,
      endedOrphans: endedOrphans(),
    },
    homeOf: () => ({
      exited: async () => {
        const answer = answers[reports++];
        if (answer !== undefined) throw answer;
      },
      takeAway: async () => {},
      findRoom: async () => {},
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
  return reports;
}

test('the exit report is retried until home receives it', async (t) => {
  const silent = new PlumpError('PLUMP_UNREACHABLE', 'it does not answer');
  t.is(await countExitReports(silent, silent, undefined), 3);
});

test('the exit report is not retried if home already knows that the job has ended', async (t) => {
  t.is(await countExitReports(new PlumpError('PLUMP_DENIED', 'no job of this home is there')), 1);
});

test('the removal of an unkillable guest is retried with backoff', async (t) => {
  const clock = new VirtualClock();
  const record = { state: 'over', spec: { orphanMs: 1000 } };
  const guest = { ref, record, since: 0, atHome: false, retrySave: () => {} } as unknown as Guest;
  let tries = 0;
  using _ = new GuestWatch({
    guests: {
      all: () => [guest],
      discard: async () => {
        tries++;
        throw new PlumpError('PLUMP_TIMEOUT', '1 task did not exit after SIGKILL');
      },
      onAdded: undefined,
      endedOrphans: endedOrphans(),
    },
    homeOf: () => ({
      exited: async () => {},
      takeAway: async () => {},
      findRoom: async () => {},
      giveAway: async () => ({ outcome: 'stays' }),
    }),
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

test('the files of a silent home are given up once, and only when its last guest is an orphan', async (t) => {
  const clock = new VirtualClock();
  const begun = clock.now();
  let guests = [10_000, 60_000, 60_000].map((orphanMs, generation) => {
    const record = { state: 'dumped', spec: { orphanMs } };
    return { ref: { ...ref, generation }, record, since: 0, atHome: false, retrySave: () => {} } as unknown as Guest;
  });
  const givenUp: string[] = [];
  using _ = new GuestWatch({
    guests: {
      all: () => guests,
      discard: async (gone) => ((guests = guests.filter((guest) => guest.ref !== gone)), {}),
      onAdded: undefined,
      endedOrphans: endedOrphans(),
    },
    homeOf: () => t.fail('no request is sent to a silent home'),
    silentMs: () => clock.now() - begun,
    giveUpFiles: async (home) => void givenUp.push(home),
    clock,
    log,
  });
  clock.pass(50_000);
  t.deepEqual([guests.length, givenUp], [2, []]);
  clock.pass(20_000);
  t.deepEqual([guests.length, givenUp], [0, [ref.home]]);
});

test('a guest is checked seldom while it runs, and soon after the kernel reports a change', async (t) => {
  const directory = mkdtempSync(path.join(os.tmpdir(), 'plumpos-cgroup-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  writeFileSync(`${directory}/cgroup.events`, 'populated 1');
  const clock = new VirtualClock();
  let checks = 0;
  const guest = {
    ref,
    record: { state: 'running' },
    atHome: true,
    cgroup: { directory, populated: true, releaseDyingTasks() {} },
    retrySave: () => checks++,
  };
  using _ = new GuestWatch({ guests: { all: () => [guest], endedOrphans: endedOrphans() }, clock, log } as never);
  clock.pass(10_000);
  t.is(checks, 6);
  const scheduled = clock.nextDue();
  writeFileSync(`${directory}/cgroup.events`, 'populated 0');
  while (clock.nextDue() === scheduled) await turn();
  clock.pass(300);
  t.is(checks, 7);
});

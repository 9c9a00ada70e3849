// When a host reuses, replaces and closes the mounts that it keeps for a user.
import test from 'ava';
import { launchMounts } from '#runtime/host/core/job-mounts.ts';
import { clonedMounts } from '#runtime/host/core/session-mounts.ts';
import { NfsSessions } from '#runtime/host/nfs-sessions.ts';
import { guestPaths } from '#runtime/model/guest-paths.ts';
import type { JobSpec } from '#runtime/model/job-spec.ts';
import { jobSpec } from '../../helpers/job-spec.ts';
import { VirtualClock } from '../../helpers/virtual-clock.ts';

const HOME = 'fd00::1';
const nfs = { port: 20_001, root: '/1', identifier: 'first', fsids: '256,257', lingerMs: 30_000 };
const mounts = ['/', '/usr'].map((path) => ({ path, readOnly: false, noexec: false }));
const spec = jobSpec({ mounts, nfs });

/** Sessions whose processes record their mounts and unmounts. */
function host() {
  const state = {
    log: [] as string[],
    guests: [] as string[],
    hangs: false,
    isBusy: false,
    refreshed: [] as boolean[],
  };
  const clock = new VirtualClock();
  let count = 0;
  const sessions = new NfsSessions({
    self: 'fd00::2',
    namespaceFile: '/run/netns/plumpos',
    identifiers: { use: (_, work) => work() },
    cgroupsOf: () => state.guests,
    clock,
    start() {
      const number = ++count;
      const exit = Promise.withResolvers<void>();
      state.log.push(`mount ${number}`);
      const stop = () => {
        state.log.push(`unmount ${number}`);
        if (!state.hangs) exit.resolve();
      };
      const refresh = (_: unknown, all: boolean) => {
        state.refreshed.push(all);
        return state.isBusy ? new Promise<never>(() => {}) : Promise.resolve(true);
      };
      return { refresh, launch: async () => '', mounted: Promise.resolve(`ns${number}`), exited: exit.promise, stop };
    },
  });
  const launch = async (change: Partial<JobSpec> = {}, home = HOME) => {
    using session = await sessions.open(home, { ...spec, ...change });
    return session?.namespace;
  };
  return { state, clock, sessions, launch };
}

test('the jobs of one home and user share a session, and other users and homes get their own', async (t) => {
  const { launch } = host();
  t.deepEqual(await Promise.all([launch(), launch(), launch({ mounts: mounts.slice(0, 1) })]), ['ns1', 'ns1', 'ns1']);
  t.is(await launch({ user: { ...spec.user, uid: 1001 } }), 'ns2');
  t.is(await launch({ user: { ...spec.user, groups: [44] } }), 'ns3');
  t.is(await launch({}, 'fd00::3'), 'ns4');
});

test('a session that home has fenced is unmounted before the next one is mounted', async (t) => {
  const { launch, state } = host();
  await launch();
  await launch({ nfs: { ...nfs, identifier: 'second' } });
  t.deepEqual(state.log, ['mount 1', 'unmount 1', 'mount 2']);
});

test('a session is replaced when home exports other file systems, and stays until its clones are made', async (t) => {
  const { launch, sessions, state } = host();
  const launching = await sessions.open(HOME, spec);
  t.is(await launch({ nfs: { ...nfs, fsids: '256,258' } }), 'ns2');
  t.deepEqual(state.log, ['mount 1', 'mount 2']);
  launching?.[Symbol.dispose]();
  t.is(state.log.at(-1), 'unmount 1');
});

test('a host closes a session by itself soon after the linger, but not while a job uses it', async (t) => {
  const { launch, state, clock, sessions } = host();
  await launch();
  state.guests = ['job'];
  await clock.passGently(100_000);
  state.guests = [];
  sessions.touch(HOME, spec.user);
  await clock.passGently(30_000);
  t.deepEqual(state.log, ['mount 1']);
  await clock.passGently(6000);
  t.deepEqual(state.log, ['mount 1', 'unmount 1']);
});

test('an unmount that waits for home fails on every attempt until it has finished', async (t) => {
  const { launch, state, clock, sessions } = host();
  await launch();
  state.hangs = true;
  for (const _ of [1, 2]) {
    const failed = t.throwsAsync(sessions.close(HOME, spec.user), { code: 'PLUMP_TIMEOUT' });
    await clock.passGently(11_000);
    await failed;
  }
});

test('every job gets fresh names everywhere except in /usr, unless it works there', async (t) => {
  const { launch, state } = host();
  for (const cwd of ['/home/alice', '/usr2', '/usr/local/src']) await launch({ cwd });
  t.deepEqual(state.refreshed, [false, false, true]);
});

test("a job waits for the cache to expire, and no longer, if other jobs' writes delay the refresh", async (t) => {
  const { launch, state, clock } = host();
  await launch();
  state.isBusy = true;
  let isOpen = false;
  void launch().then(() => (isOpen = true));
  await clock.passGently(1000);
  t.false(isOpen);
  await clock.passGently(200);
  t.true(isOpen);
});

test("a job's NFS mounts are clones of the session's", async (t) => {
  using session = await host().sessions.open(HOME, spec);
  const wanted = launchMounts(spec, guestPaths({ id: '0a1b2c3d', generation: 1 }), { home: HOME, self: 'fd00::2' });
  t.like(clonedMounts(wanted, session), [
    { kind: 'clone', source: '/0', target: '/', data: 'ns1' },
    { kind: 'clone', source: '/1', target: '/usr', data: 'ns1' },
    { kind: 'proc' },
  ]);
});

test('a host keeps at most 64 sessions, and closes the oldest', async (t) => {
  const { launch, state } = host();
  for (let uid = 1; uid <= 65; uid++) await launch({ user: { ...spec.user, uid } });
  t.deepEqual(state.log.slice(-3), ['mount 64', 'mount 65', 'unmount 1']);
});

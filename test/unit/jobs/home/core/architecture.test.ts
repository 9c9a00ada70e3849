// Tests placement in a cluster with 32-bit members, with real balancers.
import test from 'ava';
import { Candidates } from '#runtime/jobs/home/candidates.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { BalancedRoom } from '../../../../helpers/policy/balanced-room.ts';
import { memberEntry } from '../../../../helpers/network/member-room.ts';

const CPUS = { pentium: ['fpu', 'mmx'], pentium3: ['fpu', 'cmov', 'sse'] };

/** Returns home, `n1` and two 32-bit members, each with one CPU, after they have exchanged their loads. */
async function mixedRoom(): Promise<BalancedRoom> {
  const balanced = new BalancedRoom('n1', ...Object.keys(CPUS));
  for (const [name, cpuFlags] of Object.entries(CPUS))
    Object.assign(balanced.room.member(name), { cpuFlags, is32Bit: true });
  await balanced.room.clock.passGently(10_000);
  return balanced;
}

test('64-bit jobs, and 32-bit ones without --needs, leave idle 32-bit members alone', async (t) => {
  const balanced = await mixedRoom();
  const { room } = balanced;
  for (let pid = 1; pid <= 6; pid++)
    await room.run('best', { pid, now: true, ...(pid % 2 === 0 && { architecture: { abi: 'i386' } }) });
  void room.ask('best', { pid: 7 });
  void room.ask('best', { pid: 8, architecture: { needs: 'i586' } });
  await room.clock.passGently(60_000);
  t.like(balanced.counts(), { pentium: 0, pentium3: 0 });
});

test('a job with --needs takes the CPU of a 32-bit member that has that level', async (t) => {
  const balanced = await mixedRoom();
  const { room } = balanced;
  for (let pid = 1; pid <= 4; pid++) void room.ask('best', { pid, architecture: { abi: 'i386', needs: 'i686' } });
  await room.clock.passGently(20_000);
  t.deepEqual(balanced.counts(), { home: 1, n1: 1, pentium: 0, pentium3: 1 }, 'the fourth job waits');
  t.is(room.hostName(await room.run('best', { pid: 5, architecture: { abi: 'i386', needs: 'i586' } })), 'pentium');
});

test('--on starts a 32-bit program on a 32-bit member, and refuses any other with the reason', async (t) => {
  const { room } = await mixedRoom();
  await t.throwsAsync(room.run('pentium'), {
    message: 'pentium is a 32-bit PC, and the program or its interpreter is not a 32-bit one (64-bit or unknown)',
  });
  await t.throwsAsync(room.run('pentium3', { architecture: { abi: 'i386', needs: 'sse2' } }), {
    message: 'the program needs sse2, and the CPU of pentium3 is an i686',
  });
  t.is(room.hostName(await room.run('pentium', { architecture: { abi: 'i386' } })), 'pentium');
});

test('ps --why says that jobs migrate neither to nor from a 32-bit member', async (t) => {
  const { room } = await mixedRoom();
  const reason = 'cantmove: pentium is a 32-bit PC, on which CRIU does not run';
  const there = await room.run('pentium', { pid: 1, architecture: { abi: 'i386' } });
  t.deepEqual((await room.outcome(room.home.why(there))).reasons, [reason]);
  const { members } = await room.outcome(room.home.why(await room.run('home', { pid: 2 })));
  t.deepEqual(members.find(({ name }) => name === 'pentium')?.reasons, [reason]);
});

test('a start does not wait for the load report of a 32-bit member', async (t) => {
  const view = (index: number, abi: NodeView['abi']): NodeView => {
    return { ...memberEntry(index, { abi }), state: 'alive', addresses: [], self: false, silentMs: 0 };
  };
  const candidates = new Candidates({
    members: () => [view(0, 'amd64'), view(1, 'i386')],
    load: ({ abi }) =>
      abi === 'i386' ? new Promise(() => {}) : Promise.resolve({ runnable: 0, cpus: 1, freeBytes: 1 }),
    jobs: () => [],
    now: () => 0,
  });
  t.is((await candidates.get()).length, 2);
});

// Where a program that is marked with an x86-64 level starts and migrates, in a simulated cluster.
import test from 'ava';
import { hasIsaLevel, ISA_LEVELS } from '#runtime/common/model/cpu/isa-level.ts';
import { realCpu } from '../../../../helpers/common/real-cpus.ts';
import { MoveRoom } from '../../../../helpers/jobs/move-room/move-room.ts';

const MARKED = { architecture: { isa: { level: 'x86-64-v3', file: '/bin/sim' } } } as const;
const REASON = '/bin/sim needs x86-64-v3, and the CPU of n1 lacks avx2 bmi1 bmi2 fma abm movbe';

function mixed(): MoveRoom {
  const room = new MoveRoom();
  for (const name of ['home', 'n1', 'n2'])
    Object.assign(room.member(name), realCpu(name === 'n1' ? 'ivyBridge' : 'haswell'));
  return room;
}

test('a level needs all of its features, and their registers', (t) => {
  const cpus = [realCpu('k10'), realCpu('piledriver'), realCpu('zen1'), realCpu('zen4'), realCpu('zen4', 'v2')];
  t.deepEqual(
    cpus.map((cpu) => ISA_LEVELS.findLast((level) => hasIsaLevel(cpu, level))),
    [undefined, 'x86-64-v2', 'x86-64-v3', 'x86-64-v4', 'x86-64-v2'],
  );
});

test('a marked program avoids an idle member that is too old, and --on gives the reason', async (t) => {
  const room = mixed();
  room.member('home').place = { runnable: 9 };
  room.member('n2').place = { runnable: 5 };
  await t.throwsAsync(room.run('n1', MARKED), { code: 'PLUMP_REFUSED', message: REASON });
  t.is(room.hostName(await room.run('best', { ...MARKED, pid: 2 })), 'n2');
  t.is(room.hostName(await room.run('best', { pid: 3 })), 'n1');
});

test('ps --why names the marked file, also after a restart of the agent', async (t) => {
  const room = mixed();
  await room.run('home', MARKED);
  room.killAgent('home');
  await room.clock.passGently(5000);
  const { members } = await room.outcome(room.home.why(room.home.jobs()[0]!));
  t.deepEqual(
    members.map(({ obstacles }) => obstacles),
    [[{ kind: 'isa-level', text: REASON }], []],
  );
});

test('a guard watches only the levels for which the job can come home', async (t) => {
  const room = mixed();
  await room.run('n1');
  const [guest] = room.member('n1').host.guests.values();
  t.deepEqual(
    ISA_LEVELS.filter((level) => guest?.spec?.guard?.watched.includes(level)),
    ['x86-64-v3'],
  );
});

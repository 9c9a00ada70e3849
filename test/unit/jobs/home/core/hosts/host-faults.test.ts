// Makes each operation of a migration fail, hang or be refused on its host. The job must continue, on the source before
// the commit point and on the target after it, and nothing may be left behind.
import test from 'ava';
import { violations } from '../../../../../helpers/jobs/move-room/aftermath.ts';
import { MIGRATION_CASES, type MigrationCase, sceneOf } from '../../../../../helpers/jobs/move-room/faults.ts';
import type { HostFault } from '../../../../../helpers/jobs/move-room/host-world.ts';
import type { MoveRoom } from '../../../../../helpers/jobs/move-room/move-room.ts';

const SOURCE = ['cantmove', 'list', 'link', 'precopy', 'quiet', 'dump', 'send', 'discard'] as const;
const TARGET = [
  'reserve',
  'prepare',
  'receiveShim',
  'receiveRound',
  'receiveMemory',
  'receive',
  'restore',
  'go',
] as const;
/** These steps come after the commit point, so the migration is not undone. */
const LATE = new Set(['discard', 'go']);

interface Faults {
  readonly hosts?: readonly (HostFault & { readonly member: string })[];
  /** The failing operations of home's kernel and relay. */
  readonly home?: MoveRoom['failing'];
}

async function play(migration: MigrationCase, faults: Faults): Promise<string[]> {
  const scene = await sceneOf(migration);
  const { room, job, to } = scene;
  for (const { member, ...fault } of faults.hosts ?? []) room.member(member).host.faults.push(fault);
  room.failing.push(...(faults.home ?? []));
  const move = room.outcome(room.home.move(job, { member: room.member(to).host.overlay }));
  const moved = await move.then(
    () => true,
    () => false,
  );
  const wrong = await room.settled(() => violations({ ...scene, mayEnd: () => undefined }));
  const unused = [...room.members.values()].flatMap(({ host }) => host.faults);
  return [
    ...room.files.violations,
    ...wrong,
    ...unused.map(({ on }) => `${on} was not asked`),
    moved ? 'moved' : 'stayed',
  ];
}

for (const what of ['fails', 'hangs', 'is refused'] as const)
  test(`the job survives and nothing is left if any migration step ${what} on a host`, async (t) => {
    for (const migration of MIGRATION_CASES) {
      const { from, to, locks } = migration;
      const asked = [...SOURCE.map((on) => ({ on, member: from })), ...TARGET.map((on) => ({ on, member: to }))];
      for (const { on, member } of asked) {
        if (on === 'go' && what === 'is refused') continue;
        const outcome = LATE.has(on) ? 'moved' : 'stayed';
        const name = `${from} → ${to}${locks ? ' with a lock' : ''}: ${on}`;
        t.deepEqual(await play(migration, { hosts: [{ on, what, member }] }), [outcome], name);
      }
    }
  });

test('a committed migration waits while the disk of the target is full, and then finishes', async (t) => {
  for (const migration of MIGRATION_CASES) {
    const hosts = Array.from({ length: 60 }, () => ({ on: 'go', what: 'has no room', member: migration.to }) as const);
    t.deepEqual(await play(migration, { hosts }), ['moved'], `${migration.from} → ${migration.to}`);
  }
});

const RESTORE_FAILS = ({ to }: MigrationCase): Faults => ({ hosts: [{ on: 'restore', what: 'fails', member: to }] });

test('the job continues on the source if a step of the abort fails at first', async (t) => {
  for (const migration of MIGRATION_CASES)
    for (const what of ['fails', 'hangs'] as const)
      for (const on of ['resume', 'discard'] as const) {
        const member = on === 'resume' ? migration.from : migration.to;
        const hosts = [{ on: 'restore', what: 'fails', member: migration.to } as const, { on, what, member }];
        t.deepEqual(await play(migration, { hosts }), ['stayed'], `${migration.from} → ${migration.to}: ${on} ${what}`);
      }
});

test("the job survives and nothing is left if home's kernel or relay fails during a migration", async (t) => {
  const bad: string[] = [];
  for (const migration of MIGRATION_CASES)
    for (const on of ['grant', 'revoke', 'fence', 'route', 'wait', 'connect'] as const)
      for (const times of [1, 2])
        for (const faults of [{}, RESTORE_FAILS(migration)]) {
          const wrong = await play(migration, { ...faults, home: Array(times).fill(on) });
          const name = `${migration.from} → ${migration.to}: ${on} ${times}${'hosts' in faults ? ' and the restore' : ''}`;
          bad.push(
            ...wrong
              .filter((problem) => !/^(moved|stayed|.* was not asked)$/.test(problem))
              .map((problem) => `${name}: ${problem}`),
          );
        }
  t.deepEqual(bad, []);
});

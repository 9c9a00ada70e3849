// Declares tests in which CRIU's zdtm programs are captured and migrated, and then check their own kernel state.
import path from 'node:path';
import test from 'ava';
import { migrate, upForJobs } from '../lab/jobs-room.ts';
import { untilAllCanMigrate } from '../lab/lab-fixtures.ts';
import { LabUnderTest, nativeOr } from '../lab/lab.ts';
import { zdtmPrograms } from './zdtm.ts';

type Refusals = Readonly<Record<string, RegExp>>;

/** Like {@link testZdtmIn}, in a lab of its own, which is native for root. */
export function testZdtm(moved: readonly string[], refused: Refusals = {}): void {
  const lab = new LabUnderTest();
  test.before(async () => {
    await upForJobs(lab, ['n1'], ...nativeOr());
    await lab.settle('head', ['head alive', 'n1 alive']);
    await untilAllCanMigrate(lab);
  });
  test.after.always(() => lab[Symbol.asyncDispose]());
  testZdtmIn(lab, moved, refused);
}

/** @param refused the programs that cannot migrate, each with its reason */
export function testZdtmIn(lab: LabUnderTest, moved: readonly string[], refused: Refusals = {}): void {
  // A serial hook waits for the one that starts the lab.
  test.serial.before(async () => {
    const programs = await zdtmPrograms([...moved, ...Object.keys(refused)]);
    await lab.ok('copy', path.join(programs, 'programs.tar'), 'head:/home/alice/programs.tar');
    await lab.on('head', 'tar', '-C', '/home/alice', '-xf', '/home/alice/programs.tar');
  });

  for (const name of moved)
    test.serial(`zdtm's ${name} passes after a capture and a migration`, async (t) => {
      const { stdout, ...outcome } = await tryToMigrate(lab, name);
      t.deepEqual(outcome, { refusal: '', hasPassed: true }, stdout);
    });

  for (const [name, reason] of Object.entries(refused))
    test.serial(`zdtm's ${name} is not supported: it is refused with the reason, and unharmed`, async (t) => {
      const { refusal, stdout, hasPassed } = await tryToMigrate(lab, name);
      t.regex(refusal, new RegExp(`cantmove: .*${reason.source}`));
      t.true(hasPassed, stdout);
    });
}

/** Starts a test, tries to migrate it, and then lets it check its state. */
async function tryToMigrate(lab: LabUnderTest, name: string) {
  // `poll` fails if its migration takes longer than this many seconds.
  const program = `ZDTM_DELTA=600 ../programs/${name} $(cat ../programs/${name}.args) >log 2>&1 </dev/null`;
  const ended = lab.as(
    'head',
    'alice',
    `mkdir ${name}; cd ${name}; ${program} & echo $! >pid; wait $!; echo status $?; cat log`,
  );
  const isReady = `[ -s ${name}/pid ] && { [ -L ${name}/ready ] || ! kill -0 $(cat ${name}/pid); }`;
  const pid = Number((await lab.as('head', 'alice', `until ${isReady}; do sleep 0.1; done; cat ${name}/pid`)).stdout);
  const { stderr: refusal } = await migrate(lab, pid, 'n1');
  await lab.exec('head', ['kill', String(pid)]);
  const { stdout } = await ended;
  return { refusal, stdout, hasPassed: /^status 0\n[^]*: PASS\n/.test(stdout) && !/: (FAIL|ERR|SKIP):/.test(stdout) };
}

// Declares the tests of real applications. Each compares a result with that of a plain run on the head.
import test from 'ava';
import { installPrograms, packedCondaPrograms, packedPrograms } from '../lab/example-programs.ts';
import { upForJobs } from '../lab/jobs-room.ts';
import { untilAllCanMigrate } from '../lab/lab-fixtures.ts';
import { CAN_RUN_NATIVE, LabUnderTest } from '../lab/lab.ts';
import type { Application } from './application.ts';
import { ApplicationRun, EndedEarly } from './application-run.ts';
import { capture, moveAndSave, PLAIN_COMMAND, type Trial } from './application-steps.ts';

const NODES = ['n1', 'n2'];
const UNUSED_PACKAGES = /^libjs-|^gfortran|^libgfortran-/;
/** The amounts of work. The next one is used only if the program has ended before the last step. */
const SIZES = [10, 30, 90];
const SWEEP_INPUTS = [1, 2];

/** Emulated PCs would take hours. */
export const nativeTest = CAN_RUN_NATIVE ? test.serial : test.serial.skip;

/** Returns the lab, whose head has the applications. */
export function testApplications(applications: readonly Application[]): LabUnderTest {
  const lab = new LabUnderTest();
  test.before(async () => {
    if (CAN_RUN_NATIVE) await startLab(lab, applications);
  });
  test.after.always(() => lab[Symbol.asyncDispose]());
  for (const application of applications) {
    testSweep(lab, application);
    testSteps(lab, application);
  }
  return lab;
}

async function startLab(lab: LabUnderTest, applications: readonly Application[]): Promise<void> {
  const packages = [...new Set(applications.flatMap((application) => application.packages))];
  const [programs] = await Promise.all([
    packedPrograms(packages, [], UNUSED_PACKAGES),
    upForJobs(lab, NODES, '--native'),
  ]);
  await installPrograms(lab, programs);
  const conda = applications.flatMap(({ condaPackages = [] }) => condaPackages);
  if (conda.length > 0) await installPrograms(lab, await packedCondaPrograms(conda));
  for (const script of new Set(applications.flatMap(({ configure }) => configure ?? [])))
    await lab.on('head', 'sh', '-ec', script);
  await untilAllCanMigrate(lab);
}

function testSweep(lab: LabUnderTest, application: Application): void {
  const sweep = async (label: string, runner: string) => {
    const run = new ApplicationRun(lab, application, label, 1);
    await run.prepare(SWEEP_INPUTS);
    const inputs = `printf '%s\\n' ${SWEEP_INPUTS.join(' ')}`;
    await run.shell(`${inputs} | timeout 300 ${runner} './app {} >out.{} 2>err.{}' || { tail err.*; exit 1; }`);
    return { run, results: await Promise.all(SWEEP_INPUTS.map((input) => run.result(input))) };
  };
  nativeTest(
    `${application.name} gives the plain results in a sweep with redirected output, also confined`,
    async (t) => {
      const plain = await sweep('plain', 'xargs -I {} sh -c');
      t.is(new Set(plain.results).size, SWEEP_INPUTS.length, 'each input must have a result of its own');
      const { run, results } = await sweep('batch', `plumpos batch --only ${NODES.join()} --joblog joblog`);
      t.deepEqual(results, plain.results);
      // Both jobs can get the same node, because home avoids one on which a job has lately been starved of CPU time.
      t.regex(await run.shell('tail -n +2 joblog | cut -f 2'), /^n[12]\nn[12]$/);
      await run.shell('plumpos confine ~/applications');
      t.teardown(() => run.shell('plumpos confine --off'));
      const confined = (label: string) => sweep(label, 'plumpos batch --only head,n1');
      const cured = await confined('confined').catch(async (error: Error) => {
        const hints = [...error.message.matchAll(/could not change .* \((plumpos confine .*)\)/g)].map(
          ([, hint]) => hint,
        );
        t.log('cured by', hints);
        await run.shell(hints.join('\n'));
        return confined('cured');
      });
      t.deepEqual(cured.results, plain.results);
    },
  );
}

function testSteps(lab: LabUnderTest, application: Application): void {
  const plainResults = new Map<number, string>();
  const declare = (when: string, steps: (trial: Trial) => Promise<void>) =>
    nativeTest(`${application.name} gives the plain result ${when}`, async (t) => {
      for (const size of SIZES) {
        if (!plainResults.has(size)) plainResults.set(size, await plainResult(lab, application, size));
        const run = new ApplicationRun(lab, application, steps.name, size);
        await run.prepare();
        const early = await steps({ t, lab, application, run }).catch((error: unknown) => {
          if (error instanceof EndedEarly) return error;
          throw error;
        });
        // A run that has ended early must be right too, so that its repetition hides no crash.
        await run.endsWith(0);
        t.is(await run.result(), plainResults.get(size) ?? '');
        if (early === undefined) return;
        t.log(`size ${size} was too small: ${early.message}`);
      }
      t.fail('the program always ended before the last step');
    });
  const { cannotMove, cannotCapture } = application;
  declare(`on a node, after ${cannotMove ? 'a refused move and checkpoint' : 'two moves and a resume'}`, moveAndSave);
  declare(`after a ${cannotCapture ? 'refused ' : ''}capture`, capture);
}

async function plainResult(lab: LabUnderTest, application: Application, size: number): Promise<string> {
  const run = new ApplicationRun(lab, application, 'plain', size);
  await run.prepare();
  await run.shell(PLAIN_COMMAND);
  return await run.result();
}

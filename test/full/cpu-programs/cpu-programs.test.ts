// Debian's programs start on a head with every CPU feature, and are moved to three older CPUs.
import path from 'node:path';
import test from 'ava';
import { installPrograms, packedPrograms } from '../../helpers/example-programs.ts';
import { upForJobs } from '../../helpers/jobs-room.ts';
import { LabUnderTest } from '../../helpers/lab.ts';

const CPUS = ['head=max', 'n1=Haswell-noTSX', 'n2=IvyBridge', 'n3=phenom'];
const PACKAGES = [
  'povray',
  'libopenblas0-serial',
  'python3-numpy',
  'ffmpeg',
  'gojq',
  'openjdk-21-jre-headless',
  'librhino-java',
];
const lab = new LabUnderTest();

test.before(async (t) => {
  t.timeout(1_200_000);
  const cpus = CPUS.flatMap((cpu) => ['--cpu', cpu]);
  const [programs] = await Promise.all([
    packedPrograms(PACKAGES),
    upForJobs(lab, ['n1', 'n2', 'n3'], '--memory', 'head=3072', ...cpus),
  ]);
  await installPrograms(lab, programs);
  await lab.ok('copy', path.resolve(import.meta.dirname, '../../fixtures/cpus/programs.sh'), 'head:/home/alice');
});
test.after.always(() => lab[Symbol.asyncDispose]());

// Each of them has a file with CPUID or LZCNT, so the CPUs that would silently miscount bits refuse it.
for (const name of ['gcc', 'povray', 'numpy', 'ffmpeg', 'go', 'jvm'])
  test.serial(`${name} works on Haswell, and is kept from the CPUs without LZCNT or TZCNT`, async (t) => {
    t.timeout(600_000);
    const { stdout, stderr } = await lab.as('head', 'alice', `bash programs.sh ${name} n3 n2 n1`);
    const [k10 = '', ivyBridge = '', ...rest] = stdout.trim().split('\n');
    t.log(stdout);
    t.regex(k10, /^n3: refused: .*, and the CPU of n3 lacks bmi1/, stderr);
    t.regex(ivyBridge, /^n2: refused: .*, and the CPU of n2 lacks (abm|bmi1)/);
    t.regex(
      rest.join('\n'),
      ['gcc', 'povray'].includes(name) ? /^n1: stayed, same$/ : /^n1: (stayed|came home), same$/,
    );
  });

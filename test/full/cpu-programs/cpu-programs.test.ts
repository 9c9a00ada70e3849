// Debian's programs start on a head with every CPU feature, and are moved to other CPUs while they compute.
import path from 'node:path';
import test from 'ava';
import { installPrograms, packedPrograms } from '../../helpers/lab/example-programs.ts';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';

/** All three have another XSAVE layout. n2 lacks only protection keys, and n3 only MPX, which is a hint. */
const CPUS = ['head=max', 'n1=Haswell-noTSX', 'n2=max,-pku', 'n3=max,-mpx'];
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

/** The members that refuse each program, with the reason. It stays on the next one. */
const REFUSALS = {
  gcc: [],
  povray: [/contains VAES or VPCLMULQDQ, and the CPU of n1 lacks vaes /],
  numpy: [/contains 3DNow!, and the CPU of n1 lacks 3dnow /],
  ffmpeg: [/contains 3DNow!, and the CPU of n1 lacks 3dnow /],
  go: [/contains ADX, and the CPU of n1 lacks adx /],
  jvm: [/, and the CPU of n1 /, /generates code, and the CPU of n2 /],
};

for (const [name, refusals] of Object.entries(REFUSALS)) {
  const target = `n${refusals.length + 1}`;
  test.serial(`${name} moves only to a CPU that runs all of its code, and gives its result on ${target}`, async (t) => {
    t.timeout(600_000);
    const { stdout, stderr } = await lab.as('head', 'alice', `bash programs.sh ${name} n1 n2 n3`);
    const lines = stdout.trim().split('\n');
    t.log(stdout);
    for (const [index, refusal] of refusals.entries()) t.regex(lines[index] ?? '', refusal, stderr);
    t.deepEqual(lines.slice(refusals.length), [`${target}: stayed, same`], stderr);
  });
}

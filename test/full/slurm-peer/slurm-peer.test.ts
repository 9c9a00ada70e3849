// The job files in fixtures/slurm-jobs give the same files, states and exit codes under PlumpOS and Debian's Slurm.
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { installPrograms, packedPrograms } from '../../helpers/lab/example-programs.ts';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { CAN_RUN_NATIVE, LabUnderTest } from '../../helpers/lab/lab.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';

const FIXTURES = path.join(import.meta.dirname, '../../fixtures');
const JOBS = readdirSync(`${FIXTURES}/slurm-jobs`).map((file) => path.parse(file).name);
const PATHS = { plumpos: '/usr/lib/plumpos/slurm:/usr/bin:/bin', slurm: '/usr/bin:/bin' };
/** The notices of a step that has waited, and PlumpOS's warnings. docs/reference/slurm.md names both as differences. */
const NOTICE = /^(?:srun: (?:Job \d+ step creation|Step created)|plumpos: warning: --mem is not enforced).*\n/gm;

const lab = new LabUnderTest();
const nativeTest = CAN_RUN_NATIVE ? test.serial : test.serial.skip;
const results = {};

/** Returns the states, exit codes and output files of each job file. */
async function runAll(system) {
  const shell = userShell(lab, system);
  const sh = (script) => shell(`PATH=${PATHS[system]}; unset TMPDIR\n${script}`);
  const submissions = JOBS.map((job) => {
    const file = scriptFile('job.sbatch', readFileSync(`${FIXTURES}/slurm-jobs/${job}.sbatch`, 'utf8'));
    return `(mkdir ${job}; cd ${job}\n${file}sbatch --parsable job.sbatch >id 2>/dev/null)`;
  });
  await sh(submissions.join('\n'));
  await lab.until(
    () => sh('squeue -h'),
    (queue) => queue === '',
    180,
  );
  const report = await sh(`scontrol -o show job >all
for job in ${JOBS.join(' ')}; do
  echo "@@$job"
  grep -E "(^| Array)JobId=$(cat $job/id) " all | grep -oE ' (JobState|ExitCode)=\\S+'
  (cd $job; for file in *.out *.txt; do [ ! -e "$file" ] || { echo "== \${file%-$(cat id).out}"; cat "$file"; }; done)
done`);
  const sections = `${report}\n`.replaceAll(NOTICE, '').split('@@').slice(1);
  return Object.fromEntries(sections.map((text) => [text.split('\n', 1)[0], text]));
}

test.before(async (t) => {
  if (!CAN_RUN_NATIVE) return;
  t.timeout(540_000);
  const packages = ['slurmctld', 'slurmd', 'slurm-client', 'munge'];
  const [programs] = await Promise.all([
    packedPrograms(packages),
    upForJobs(lab, ['n1'], '--native', '--cpus', 'n1=2'),
  ]);
  await installPrograms(lab, programs);
  await lab.on('head', 'sh', '-c', readFileSync(`${FIXTURES}/slurm-node.sh`, 'utf8'));
  for (const system of Object.keys(PATHS)) results[system] = await runAll(system);
});
test.after.always(() => lab[Symbol.asyncDispose]());

for (const job of JOBS)
  nativeTest(`${job}.sbatch has the same results as with Slurm`, (t) => {
    t.regex(results.slurm[job], /JobState=(?:COMPLETED|FAILED)/);
    t.is(results.plumpos[job], results.slurm[job]);
  });

nativeTest('a login shell outside a job finds the real Slurm', async (t) => {
  t.is(await userShell(lab, '.')(`bash -lc 'command -v srun sbatch' | xargs`), '/usr/bin/srun /usr/bin/sbatch');
});

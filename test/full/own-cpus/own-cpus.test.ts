// A job with --cores has that many CPUs of its own, and unchanged programs see that number.
import test from 'ava';
import { installPrograms, packedPrograms } from '../../helpers/lab/example-programs.ts';
import { script } from '../../helpers/jobs/job-scripts.ts';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { testNothingLeftBehind, untilAllCanMigrate } from '../../helpers/lab/lab-fixtures.ts';
import { LabUnderTest, nativeOr } from '../../helpers/lab/lab.ts';

const PACKAGES = ['libopenblas0-pthread', 'gojq', 'openjdk-21-jre-headless', 'librhino-java'];
const PROGRAMS = ['nproc', 'openmp', 'openblas', 'python', 'go', 'jvm'];
const lab = new LabUnderTest();

async function asAlice(text: string): Promise<string> {
  const { status, stdout, stderr } = await lab.as('head', 'alice', text);
  if (status !== 0) throw new Error(`status ${status}: ${stdout}${stderr}`);
  return stdout.trim();
}

const counts = (countOf: (program: string) => number) => PROGRAMS.map((name) => `${name} ${countOf(name)}`).join('\n');

test.before(async (t) => {
  t.timeout(1_200_000);
  const [programs] = await Promise.all([
    packedPrograms(PACKAGES),
    upForJobs(lab, ['n1', 'n2'], '--cpus', 'n1=2', ...nativeOr('--memory', 'head=2048')),
  ]);
  await installPrograms(lab, programs);
  await untilAllCanMigrate(lab);
  await asAlice(script('count-cpus.sh'));
});
test.after.always(() => lab[Symbol.asyncDispose]());

test.serial('programs see the CPUs of --cores, and all CPUs without it', async (t) => {
  for (const [option, count] of Object.entries({ '--cores 1': 1, '--cores all': 2, '': 2 }))
    t.is(
      await asAlice(`plumpos run --only n1 ${option} sh count.sh`),
      counts(() => count),
      option,
    );
});

test.serial("the user's variables take precedence", async (t) => {
  t.is(
    await asAlice('OMP_NUM_THREADS=3 GOMAXPROCS=3 plumpos batch --cores 1 -N0 sh count.sh ::: 1'),
    counts((name) => (['nproc', 'openmp', 'go'].includes(name) ? 3 : 1)),
  );
});

test.serial('a job keeps its number of CPUs through a migration and a checkpoint', async (t) => {
  const output = await asAlice(`
    plumpos run --home --cores 1 sh -c 'touch begun; until [ -e go ]; do sleep 0.2; done; sh count.sh' >moved &
    until [ -e begun ]; do sleep 0.2; done
    plumpos migrate $! n1 >&2 && plumpos checkpoint $! >&2 && plumpos migrate $! home >&2 || exit
    touch go; wait $! && cat moved`);
  t.is(
    output,
    counts(() => 1),
  );
});

test.serial('two jobs get different CPUs, and one that had to share moves to a CPU that is left', async (t) => {
  const output = await asAlice(`
    start() {
      plumpos run --on n1 --now --cores 1 sh -c 'until [ -e end$0 ]; do
        echo $(taskset -cp $$ | cut -d: -f2) $(cat /sys/devices/system/cpu/online) >new$0; mv new$0 cpu$0; sleep 0.2; done' $1 &
      until [ -e cpu$1 ]; do sleep 0.2; done
    }
    distinct() { sort -u "$@" | wc -l; }
    start 1; start 2; second=$!; start 3
    distinct cpu1 cpu2; distinct cpu1 cpu3
    touch end2; wait $second
    until [ $(distinct cpu1 cpu3) = 2 ] && [ $(cat cpu1 cpu3 | awk '$1 == $2' | wc -l) = 2 ]; do sleep 0.2; done
    touch end1 end3; wait`);
  t.is(output, '2\n1');
});

test.serial('a saved job is not resumed on a member with too few CPUs', async (t) => {
  const output = await asAlice(`
    plumpos run --home --cores 2 sh -c 'touch wide; until [ -e on ]; do sleep 0.2; done; nproc' >count &
    until [ -e wide ]; do sleep 0.2; done
    id=$(plumpos ps --json | python3 -c 'import json, sys; print(json.load(sys.stdin)[0]["id"])')
    plumpos checkpoint --stop $! >&2; wait; touch on
    plumpos resume --on n2 $id 2>&1
    plumpos resume --on n1 $id && cat count`);
  t.regex(output, /not enough CPUs on n2: --cores reserves 2, it has 1[^]*\n2$/);
});

testNothingLeftBehind(lab, ['n1', 'n2']);

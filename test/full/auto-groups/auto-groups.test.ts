// With `plumpos auto on`, the workers of unchanged parallel programs migrate by themselves.
import test from 'ava';
import { CONFIGURE_R } from '../../helpers/policy/everyday-programs.ts';
import { installPrograms, packedPrograms } from '../../helpers/lab/example-programs.ts';
import { equallyFast, JUMBO_FRAMES } from '../../helpers/lab/jobs-room.ts';
import { untilAllCanMigrate } from '../../helpers/lab/lab-fixtures.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';
import { countsOf, jobsOf } from '../../helpers/policy/loops.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';

// Only virtual PCs have a /proc/schedstat of their own, from which `auto` learns that processes wait for a CPU.
const lab = new LabUnderTest();
const sh = userShell(lab, 'groups');

test.before(async () => {
  const up = lab.up('2', '--head', '--memory', '512', '--memory', 'head=2048', ...JUMBO_FRAMES);
  const [programs] = await Promise.all([packedPrograms(['r-base-core']), up]);
  await installPrograms(lab, programs);
  await lab.on('head', 'sh', '-ec', CONFIGURE_R);
  await equallyFast(lab, ['head', 'n1', 'n2']);
  await untilAllCanMigrate(lab);
});
test.after.always(() => lab[Symbol.asyncDispose]());

/** Runs a program until jobs are where they should be, and returns whether they were and what it has printed. */
async function runUntil(script: string, isPlaced: (on: (member: string) => number) => boolean) {
  await sh('rm -f go started; plumpos auto off');
  const ended = sh.try(script);
  // Under emulation a program computes for so long before it has workers that it would be captured without them.
  await sh('until [ -e started ]; do sleep 1; done; plumpos auto on');
  const placed = isPlaced(await lab.poll(() => countsOf(lab), isPlaced, 240));
  const why = placed ? '' : await sh('plumpos ps --all --why');
  await sh('touch go');
  const { stdout, stderr } = await ended;
  await lab.until(
    () => jobsOf(lab),
    (jobs) => jobs.length === 0,
  );
  return { placed, why, output: stdout + stderr };
}

/** Each worker adds up the same numbers until the file `go` exists, and returns their mean sum. */
const R_WORK = `work <- function(k) { file.create("started"); total <- 0; rounds <- 0
  while (rounds == 0 || !file.exists("go")) { for (i in 1:100000) total <- total + k * i; rounds <- rounds + 1 }
  total / rounds }`.replaceAll(/\s*\n\s*/g, '; ');
const R_PROGRAMS = {
  'makeCluster(4)': `cluster <- makeCluster(4); sums <- parSapply(cluster, 1:4, work); stopCluster(cluster)`,
  mclapply: 'sums <- unlist(mclapply(1:4, work, mc.cores = 4))',
};

for (const [name, line] of Object.entries(R_PROGRAMS))
  test.serial(`the workers of R's ${name} spread over the nodes, and give the right sums`, async (t) => {
    const program = `library(parallel); ${R_WORK}; ${line}; cat(sprintf("%.0f", sums))`;
    // The comments make the script longer than the part that R has read, as in a real program.
    const fromFile = `${scriptFile('sums.R', `${program}\n${'# more\n'.repeat(2000)}`)}Rscript sums.R`;
    const script = name === 'mclapply' ? `Rscript -e '${program}'` : fromFile;
    t.deepEqual(await runUntil(script, (on) => on('n1') > 0 && on('n2') > 0), {
      placed: true,
      why: '',
      output: '5000050000 10000100000 15000150000 20000200000',
    });
  });

test.serial('a multiprocessing.Pool moves as a whole to a member that is clearly faster', async (t) => {
  const program = `import multiprocessing, os
def work(k):
    total = rounds = 0
    open("started", "w").close()
    while rounds == 0 or not os.path.exists("go"):
        total += sum(range(100_001)) * k; rounds += 1
    return total // rounds
with multiprocessing.Pool(2) as pool: print(*pool.map(work, [1, 2]))`;
  await lab.on('n2', 'plumpos', 'ctl', 'setspeed', '4000');
  t.deepEqual(await runUntil(`${scriptFile('pool.py', program)}python3 pool.py`, (on) => on('n2') === 1), {
    placed: true,
    why: '',
    output: '5000050000 10000100000\n',
  });
});

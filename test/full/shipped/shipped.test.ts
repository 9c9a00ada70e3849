// Repeats some native tests on the shipped kernel and CRIU. The native lab has this machine's kernel and a newer CRIU.
import test from 'ava';
import { checkpointSteps, RIGHT_OUTPUT } from '../../helpers/policy/checkpoint-steps.ts';
import { testCapturedState, testFilesAsAtHome, testSharedFiles } from '../../helpers/jobs/kernel-cases.ts';
import { testNothingLeftBehind, virtualLabForJobs } from '../../helpers/lab/lab-fixtures.ts';
import { testPassedBlocks } from '../../helpers/jobs/link-cases.ts';
import { testPidRanges } from '../../helpers/jobs/pid-cases.ts';
import { userShell } from '../../helpers/lab/user-shell.ts';
import { testZdtmIn } from '../../helpers/policy/zdtm-tests.ts';
import { testConfinedHost } from '../../helpers/jobs/confined-host.ts';
import { testBlockedTask } from '../../helpers/jobs/blocked-task.ts';
import { testUnreachedEnds } from '../../helpers/jobs/unreached-cases.ts';

const lab = virtualLabForJobs();

testPassedBlocks(lab);
testCapturedState(lab);
testFilesAsAtHome(lab);
testSharedFiles(lab, 'in a home directory', '.', 10);
testPidRanges(lab, 12);
testUnreachedEnds(lab);
testZdtmIn(lab, 'cow00 fpu00 futex grow_map02 rseq00 timers vdso01'.split(' '));

test.serial('jobs on two nodes write different bytes of one mapped page, and keep them all', async (t) => {
  const program = `import mmap, os, sys, time
n = int(sys.argv[1]); page = mmap.mmap(os.open("page", os.O_RDWR), 0)
page[n] = 48 + n; open(f"wrote{n}", "w")
while not os.path.exists(f"wrote{3 - n}"): time.sleep(0.2)`;
  const jobs = `for n in 1 2; do plumpos run --on n$n python3 -c '${program}' $n || echo failed & done; wait`;
  t.is(await userShell(lab, 'mapped-page')(`echo .... >page; ${jobs}; cat page`), '.12.');
});

test.serial('a Slurm job on a node finds in its log what it has just printed', async (t) => {
  const job = 'for i in $(seq 10); do seq 20000; echo step$i; grep -qx step$i log || exit; done';
  t.is(await userShell(lab, 'own-log')(`sbatch -W -w n1 -o log --wrap '${job}' >&2; tail -n 1 log`), 'step10');
});

// The kernel of the machine that runs the tests may have MPTCP switched off.
test.serial('a job with an MPTCP socket does not migrate, and says why', async (t) => {
  const sh = userShell(lab, 'mptcp');
  const program = 'socket(S, 2, 1, 262) or die $!; open(F, ">opened"); sleep 1 while -e "hold"';
  const pid = await sh(`touch hold; plumpos run --detach --on n1,n2 perl -e '${program}' </dev/null`);
  await sh.until('ls opened', 'opened');
  const { stdout } = await sh.try(`plumpos ps --why; for to in n1 n2; do plumpos migrate ${pid} $to 2>&1; done`);
  await sh('rm hold');
  await sh.until('plumpos ps --json', '[]');
  t.regex(stdout, new RegExp(`^${pid} .*cantmove: MPTCP socket \\(perl, pid ${pid}\\)`, 'm'));
  t.regex(stdout, /^plumpos: cantmove: MPTCP socket/m);
});

test.serial('a job whose node is cut off continues from its periodic checkpoint, and repeats no output', async (t) => {
  const { install, step } = checkpointSteps(lab);
  await install();
  await step('start --on n1,n2 --checkpoint 30s --lost-ttl 15s');
  const host = await step('saved');
  await lab.ok('cut', host);
  await step('lines 20');
  t.not(await step('field host ps'), host);
  await lab.ok('mend');
  t.is(await step('finish'), RIGHT_OUTPUT);
  await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive']);
});

testBlockedTask(lab);
testConfinedHost(lab);
testNothingLeftBehind(lab, ['n1', 'n2']);

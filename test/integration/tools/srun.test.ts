// Runs the steps of srun with only the variables of a job, so that the part `sanitizers` can repeat them without a lab.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { execa } from 'execa';
import { C_CONSTANTS } from '#runtime/common/model/c-constants.ts';
import { nativePrograms } from '../../helpers/system/member-programs.ts';

/** Returns the stdout and stderr of a script in a job with two tasks. */
async function inJob(script: string): Promise<string> {
  using directory = mkdtempDisposableSync(path.join(tmpdir(), 'plumpos-srun-'));
  const programs = await nativePrograms();
  const env = {
    PATH: `${programs}:/usr/bin:/bin`,
    SLURM_JOB_ID: `${process.pid}`,
    SLURM_JOB_NAME: 'name',
    SLURMD_NODENAME: 'n1',
    SLURM_JOB_CPUS_PER_NODE: '2',
    SLURM_NTASKS: '2',
    [C_CONSTANTS.SLURM_BIN_VARIABLE]: programs,
    [C_CONSTANTS.SLURM_DIRECTORY_VARIABLE]: directory.path,
  };
  const options = { cwd: directory.path, env, extendEnv: false, stdin: 'ignore' } as const;
  return (await execa('bash', ['-c', `exec 2>&1; ${script}`], options)).stdout;
}

test.serial('every task gets stdin, and its output is passed on in whole lines', async (t) => {
  t.is(await inJob('seq 100000 | srun -l wc -l | sort'), '0: 100000\n1: 100000');
  t.is(await inJob("srun sh -c 'for i in $(seq 50); do printf a; echo b; done' | uniq -c | xargs"), '100 ab');
  t.is(await inJob('srun -l -n 1 head -c 200000 /dev/zero | wc -c'), '200004');
});

test.serial('patterns name the files of each task, and an empty one is an error', async (t) => {
  t.is(await inJob('srun -o new/%x-%s-%2t printenv SLURM_PROCID; grep . new/*'), 'new/name-0-00:0\nnew/name-0-01:1');
  t.is(await inJob("srun -o '' true; echo $?"), 'srun: error: Could not open : No such file or directory\n1');
});

test.serial('--export chooses the variables of the tasks', async (t) => {
  t.is(await inJob("KEPT=k DROPPED=d srun -n 1 --export=KEPT,SET=s sh -c 'echo $KEPT,$DROPPED,$SET'"), 'k,,s');
});

test.serial('srun exits with the highest status, and -K ends the other tasks', async (t) => {
  t.is(await inJob("srun sh -c 'exit $((3 + SLURM_PROCID))' 2>/dev/null; echo $?"), '4');
  t.is(await inJob("srun -K sh -c '[ $SLURM_PROCID = 1 ] && exec sleep 100' 2>/dev/null; echo $?"), '143');
});

test.serial('the tasks exchange values through PMI, and an unknown version is refused', async (t) => {
  const task = `ask() { echo "cmd=$*" >&$PMI_FD; read -r answer <&$PMI_FD; }
ask init pmi_version=1; ask put key=k$PMI_RANK value=v$PMI_RANK; ask barrier_in
ask get key=k$((1 - PMI_RANK)); echo \${answer##*=}; ask finalize`;
  t.is(await inJob(`srun -l bash -c '${task}' | sort`), '0: v1\n1: v0');
  const newer = "srun bash -c 'echo cmd=init pmi_version=2 >&$PMI_FD; sleep 100' 2>/dev/null; cat refused";
  t.regex(await inJob(newer), /cannot connect the tasks.*mpirun -n 2 bash/);
});

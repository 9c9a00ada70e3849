// Programs that recognise Slurm run unchanged on the nodes, and report a failed job as failed.
import test from 'ava';
import { condaModules } from '../../helpers/lab/conda-modules.ts';
import { installPrograms, packedPrograms } from '../../helpers/lab/example-programs.ts';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { CAN_RUN_NATIVE, LabUnderTest } from '../../helpers/lab/lab.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';

const PACKAGES = [
  'mpich',
  'libmpich-dev',
  'openmpi-bin',
  'libopenmpi-dev',
  'python3-distributed',
  'python3-typing-extensions',
];
/** MPICH needs the libraries of AMD's GPUs to start. */
const UNUSED = /^(?:libllvm|llvm|libz3|mesa-|gfortran|libgfortran-|auto|m4$|libjs-|xkb-data$|libamd-comgr-dev)/;
const CONFIGURE = `tar -xf /root/modules.tar -C /usr/lib/python3/dist-packages
mkdir -p /etc/ssl/certs; cat /usr/share/ca-certificates/mozilla/* >/etc/ssl/certs/ca-certificates.crt`;
const ENVIRONMENT = 'export PLUMPOS_NOT=head PYTHONPYCACHEPREFIX=/tmp/python-cache LANG=C.UTF-8\n';
/** Each rank prints its number once the file `hold` is gone. An argument says how the last one fails. */
const RANKS = `#include <mpi.h>
#include <stdio.h>
#include <unistd.h>

int main(int argc, char **argv)
{
  int rank, size, one = 1;
  MPI_Init(&argc, &argv);
  MPI_Comm_rank(MPI_COMM_WORLD, &rank);
  char fault = argc > 1 && rank == 1 ? *argv[1] : 0;
  if (fault == 'a') MPI_Abort(MPI_COMM_WORLD, 7);
  if (fault == 'l') return 0;
  MPI_Barrier(MPI_COMM_WORLD);
  fclose(fopen("ready", "w"));
  while (access("hold", F_OK) == 0) usleep(100000);
  MPI_Allreduce(&one, &size, 1, MPI_INT, MPI_SUM, MPI_COMM_WORLD);
  printf("rank %d of %d\\n", rank, size);
  MPI_Finalize();
  return fault == 'f';
}`;

const lab = new LabUnderTest();
const nativeTest = CAN_RUN_NATIVE ? test.serial : test.serial.skip;

test.before(async () => {
  if (!CAN_RUN_NATIVE) return;
  const [programs, modules] = await Promise.all([
    packedPrograms(PACKAGES, [], UNUSED),
    condaModules(['submitit=1.5.4', 'dask-jobqueue=0.9.0']),
    upForJobs(lab, ['n1', 'n2'], '--native', '--cpus', 'n1=2'),
  ]);
  await installPrograms(lab, programs);
  await lab.ok('copy', modules, 'head:/root/modules.tar');
  await lab.on('head', 'sh', '-ec', CONFIGURE);
});
test.after.always(() => lab[Symbol.asyncDispose]());

/** Runs a script in a new directory, and returns its stdout with the states and hosts of the jobs that it has submitted. */
async function run(directory, script) {
  const sh = userShell(lab, directory);
  const output = await sh(ENVIRONMENT + script);
  await sh.until('squeue -h', '');
  const rows = (await sh(`sacct -nXP -o state,nodelist,workdir | grep "|$PWD$"`))
    .split('\n')
    .map((row) => row.split('|'));
  return {
    output,
    states: rows.map(([state]) => state.split(' ')[0]),
    isOnNodes: rows.every(([, host]) => /^n\d$/.test(host)),
  };
}

const job = (log, command) => `sbatch -QW -n 2 -t 2 -o ${log} --wrap '${command}' && echo passed || echo failed`;
const compile = (suffix) => `${scriptFile('ranks.c', RANKS)}mpicc.${suffix} -o ranks ranks.c || exit\n`;
const WORLD = 'rank 0 of 2\nrank 1 of 2';

for (const [name, suffix] of Object.entries({ MPICH: 'mpich', 'Open MPI': 'openmpi' })) {
  for (const launcher of [suffix === 'mpich' ? 'mpiexec.hydra' : 'mpirun.openmpi', 'srun'])
    nativeTest(`${launcher} forms one world of ${name}, and reports a failed rank`, async (t) => {
      const script = `${job('good', `${launcher} ./ranks && find /dev/shm -type f`)}; sort good; ${job('bad', `${launcher} ./ranks fail`)}`;
      t.deepEqual(await run(`${suffix}-${launcher}`, compile(suffix) + script), {
        output: `passed\n${WORLD}\nfailed`,
        states: ['COMPLETED', 'FAILED'],
        isOnNodes: true,
      });
    });

  nativeTest(`srun ends a step of ${name} that has lost a rank, and runs a single task alone`, async (t) => {
    const script = `${job('abort', 'srun ./ranks abort')}; grep -o 'task 1 called.*' abort
${job('leave', 'srun ./ranks leave')}; grep -o 'without calling.*' leave
${job('single', 'srun srun -n 1 ./ranks')}; cat single`;
    const { output, states } = await run(`${suffix}-faults`, compile(suffix) + script);
    t.deepEqual(output.split('\n'), [
      'failed',
      'task 1 called MPI_Abort with error code 7',
      'failed',
      'without calling MPI_Finalize',
      'passed',
      'rank 0 of 1',
      'rank 0 of 1',
    ]);
    t.deepEqual(states, ['FAILED', 'FAILED', 'COMPLETED']);
  });
}

nativeTest('a job migrates in the middle of a step of Open MPI', async (t) => {
  const script = `unset PLUMPOS_NOT; touch hold; sbatch -Q -n 2 -t 2 -o log --wrap 'echo $$ >pid; srun ./ranks'
timeout 60 sh -c 'until [ -e ready ]; do sleep 0.1; done'
plumpos migrate $(cat pid) $(squeue -h -o %N | sed 's/head/n1/; t; s/n1/head/') 2>&1 >/dev/null && echo moved; rm hold`;
  const { output, states } = await run('moving', compile('openmpi') + script);
  t.regex(output, /^moved$/m);
  t.deepEqual([states, await userShell(lab, 'moving')('sort log')], [['COMPLETED'], WORLD]);
});

nativeTest('submitit chooses Slurm by itself, and gets the results and the error of its jobs', async (t) => {
  const program = `import submitit
executor = submitit.AutoExecutor(folder="logs")
executor.update_parameters(timeout_min=10, slurm_partition="dev")
jobs = executor.map_array(pow, [2, 3], [2, 2])
bad = executor.submit(divmod, 1, 0)
executor.update_parameters(tasks_per_node=2)
ranks = executor.submit(lambda: submitit.JobEnvironment().global_rank)
print(executor.cluster, sum(job.result() for job in jobs), ranks.results(), "ZeroDivisionError" in str(bad.exception()))`;
  t.deepEqual(await run('submitit', `${scriptFile('sweep.py', program)}timeout 200 python3 sweep.py`), {
    output: 'slurm 13 [0, 1] True',
    states: ['COMPLETED', 'COMPLETED', 'FAILED', 'COMPLETED'],
    isOnNodes: true,
  });
});

nativeTest("dask-jobqueue's workers compute, report an error, and are cancelled at the end", async (t) => {
  const program = `from dask_jobqueue import SLURMCluster
from distributed import Client
with SLURMCluster(cores=1, memory="1GB", queue="long", interface="eth0") as cluster, Client(cluster) as client:
    cluster.scale(jobs=2)
    client.wait_for_workers(2)
    squares = client.map(pow, range(1, 5), [2] * 4)
    print(client.submit(sum, squares).result(), type(client.submit(divmod, 1, 0).exception()).__name__)`;
  const { output, states, isOnNodes } = await run('dask', `${scriptFile('sum.py', program)}timeout 200 python3 sum.py`);
  t.deepEqual([output, states.length, isOnNodes], ['30 ZeroDivisionError', 2, true]);
});

nativeTest('dask-jobqueue reports the death of a worker, whose job is FAILED', async (t) => {
  const program = `import dask, os
from dask_jobqueue import SLURMCluster
from distributed import Client
dask.config.set({"distributed.scheduler.allowed-failures": 0})
with SLURMCluster(cores=1, memory="1GB", interface="eth0", nanny=False) as cluster, Client(cluster) as client:
    cluster.scale(jobs=1)
    print(type(client.submit(os._exit, 3).exception()).__name__)
    os.system("while squeue -h | grep -q .; do sleep 0.1; done")`;
  t.deepEqual(await run('dask-death', `${scriptFile('die.py', program)}timeout 200 python3 die.py`), {
    output: 'KilledWorker',
    states: ['FAILED'],
    isOnNodes: true,
  });
});

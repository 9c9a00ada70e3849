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
/** Each rank prints its number. With an argument, the last one then fails. */
const RANKS = `#include <mpi.h>
#include <stdio.h>

int main(int argc, char **argv)
{
  int rank, size;
  MPI_Init(&argc, &argv);
  MPI_Comm_rank(MPI_COMM_WORLD, &rank);
  MPI_Comm_size(MPI_COMM_WORLD, &size);
  printf("rank %d of %d\\n", rank, size);
  MPI_Finalize();
  return argc > 1 && rank == size - 1;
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

for (const [name, suffix] of Object.entries({ MPICH: 'mpich', 'Open MPI': 'openmpi' }))
  nativeTest(`the launcher of ${name} forms one world in a job, and srun says to use it`, async (t) => {
    const launcher = suffix === 'mpich' ? 'mpiexec.hydra' : 'mpirun.openmpi';
    const job = (log, command) => `sbatch -QW -n 2 -t 2 -o ${log} --wrap '${command}'; echo "status $?"`;
    const { output, ...jobs } = await run(
      suffix,
      `${scriptFile('ranks.c', RANKS)}mpicc.${suffix} -o ranks ranks.c || exit
${job('good', `${launcher} ./ranks`)}; sort good
${job('bad', `${launcher} ./ranks fail`)}
${job('direct', 'srun ./ranks; echo end')}; grep -c '^rank' direct; grep -o 'mpirun -n.*' direct | uniq
${job('single', 'srun -n 1 ./ranks')}; cat single`,
    );
    t.regex(
      output,
      /^status 0\nrank 0 of 2\nrank 1 of 2\nstatus [1-9]\d*\nstatus 1\n0\nmpirun -n 2 \.\/ranks\nstatus 0\nrank 0 of 1$/,
    );
    t.deepEqual(jobs, { states: ['COMPLETED', 'FAILED', 'FAILED', 'COMPLETED'], isOnNodes: true });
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

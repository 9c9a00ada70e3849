import test from 'ava';
import { submitsJobs } from '#runtime/common/guesses/submitting-script.ts';

test('a line that starts sbatch or a workflow driver counts', (t) => {
  for (const line of [
    'sbatch next.sh',
    'sbatch<<END',
    '  id=$(sbatch --parsable next.sh)',
    'echo "next: $(sbatch next.sh)"',
    'echo done; /usr/bin/sbatch "$0"',
    '[ -e finished ] || sbatch $0 # again',
    'if true; then sbatch a; fi',
    'for f in *.sh; do N=1 sbatch $f; done',
    'ls *.sh | xargs -n 1 sbatch',
    'echo "$script" | sbatch',
    'conda run -n flow snakemake --profile slurm',
    'python -m snakemake -j 9',
    './nextflow run main.nf',
    `trap 'sbatch "$0"' USR1`,
    'subprocess.run(["sbatch", name])',
  ])
    t.true(submitsJobs(`#!/bin/sh\n${line}\n`), line);
});

test('comments, messages, names and queries do not count', (t) => {
  for (const line of [
    '# run this with: sbatch job.sh',
    './simulate # then sbatch next.sh',
    'echo "usage: sbatch job.sh"',
    'echo now run sbatch next.sh',
    'conda activate snakemake',
    'module load nextflow',
    'cp job.sbatch sbatch.log /tmp',
    'snakemake --version',
    'if command -v sbatch >/dev/null; then',
    'if which sbatch; then',
    'if [ -d out/nextflow ]; then',
    'srun python a.py --tool nextflow',
    'for d in a; do cd $d/snakemake; done',
    'conda run -n snakemake python a.py',
    'WORK=/data/nextflow',
    'squeue -u $USER; sacct -j $SLURM_JOB_ID',
  ])
    t.false(submitsJobs(`#!/bin/sh\n${line}\n`), line);
});

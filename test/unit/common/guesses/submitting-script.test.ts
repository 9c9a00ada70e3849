import test from 'ava';
import { awaitsJobs, submitsJobs } from '#runtime/common/guesses/submitting-script.ts';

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

test('a submission is found after a quoted # and behind any launcher', (t) => {
  for (const line of [
    'grep -v " #" list >jobs && sbatch next.sh',
    String.raw`find . -name '*.sh' -exec sbatch {} \;`,
    'timeout -s KILL 10 sbatch next.sh',
    'flock lock sbatch next.sh',
    `flock lock -c 'cd next && stdbuf -o L conda run -n flow snakemake'`,
  ])
    t.true(submitsJobs(`#!/usr/bin/env bash\n${line}\n`), line);
});

test('a submission is found in a here-document, in a variable, and in a file that does not parse', (t) => {
  for (const lines of [
    'bash <<END\nsbatch a\nEND',
    'next=(sbatch a)',
    'if then (\nsbatch a',
    `${'( '.repeat(9e4)}\nsbatch a`,
  ])
    t.true(submitsJobs(`#!/bin/bash\n${lines}\n`), lines.slice(0, 40));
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
    'ssh cluster sbatch job.sh',
    'squeue -u $USER; sacct -j $SLURM_JOB_ID',
  ])
    t.false(submitsJobs(`#!/bin/sh\n${line}\n`), line);
});

test('a script awaits jobs if the condition of a loop has a query', (t) => {
  for (const lines of [
    'while squeue -h -n producer | grep -q .; do sleep 2; done',
    'while [ $(squeue -u $USER -h | wc -l) -gt 1 ]\ndo sleep 2; done',
    'date; until [[ "$(sacct -nX -j $id -o state)" == *COMPLETED* ]]; do',
    'while true; do while sleep 1 &&\n  scontrol show job $id | grep -q RUNNING; do',
    'while ! \\\n  squeue -j $id; do',
    'while sleep 5\n  squeue -h -j $id | grep -q .\ndo :; done',
    'until\n  ! timeout -s KILL 9 squeue -h | grep -q " #"\ndo :; done',
  ])
    t.true(awaitsJobs(`#!/bin/sh\n${lines}\n`), lines);
  for (const lines of [
    'squeue; sacct -j $SLURM_JOB_ID',
    'while sleep 60; do squeue >>log; done &',
    'while true\ndo\n  squeue\ndone',
    'squeue -h | while read line; do echo $line; done',
    '# while squeue -h | grep -q .; do',
    'echo "wait until squeue is empty"',
  ])
    t.false(awaitsJobs(`#!/bin/sh\n${lines}\n`), lines);
});

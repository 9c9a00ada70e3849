import test from 'ava';
import { asksAboutArray, hidingLine, queriesJobs, submitsJobs } from '#runtime/common/guesses/submitting-script.ts';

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

test('a query about other jobs counts wherever it is, unlike one about the job itself', (t) => {
  for (const lines of [
    'while squeue -h -n producer | grep -q .; do sleep 2; done',
    'while [ $(squeue -u $USER -h | wc -l) -gt 1 ]\ndo sleep 2; done',
    'date; until [[ "$(sacct -nX -j $id -o state)" == *COMPLETED* ]]; do',
    'while true; do while sleep 1 &&\n  scontrol show job $id | grep -q RUNNING; do',
    'while ! \\\n  squeue -j $id; do',
    'while sleep 5\n  squeue -h -j $id | grep -q .\ndo :; done',
    'until\n  ! timeout -s KILL 9 squeue -h | grep -q " #"\ndo :; done',
    'while true\ndo\n  left=$(squeue -h -j $1 | wc -l)\ndone',
    'busy() { sacct -nX -j "$1" | grep -q RUNNING; }',
    'sacct -j $SLURM_JOB_ID; squeue -j $SLURM_ARRAY_JOB_ID',
    'until sacct -n -j ${PREV}_${SLURM_ARRAY_TASK_ID} | grep -q COMPLETED; do sleep 1; done',
    'squeue -n child_$SLURM_JOB_ID',
  ])
    t.true(queriesJobs(`#!/bin/sh\n${lines}\n`), lines);
  for (const lines of [
    'sacct -j $SLURM_JOB_ID; left=$(squeue -h -o %L \\\n -j "${SLURM_JOBID}")',
    'scontrol show hostnames "$list"; scontrol requeue ${SLURM_ARRAY_JOB_ID}_$SLURM_ARRAY_TASK_ID',
    'scontrol -o show hostlist a,b; sacct -j$SLURM_JOB_ID',
    '# while squeue -h | grep -q .; do',
    'echo "wait until squeue is empty"',
  ])
    t.false(queriesJobs(`#!/bin/sh\n${lines}\n`), lines);
});

test('a line that replaces PATH is named only if a later one would miss a command that it needs', (t) => {
  for (const [shell, lines, expected] of [
    ['bash', 'export PATH=/usr/bin:/bin\ntimeout 60 srun ./sim >log 2>&1', 2],
    ['bash', 'date\nPATH="$HOME/bin:/usr/bin"; ls | xargs -n 1 sbatch', 3],
    ['sh', 'PATH=/usr/bin\nsrun ./sim 2>/dev/null', 2],
    ['bash', 'PATH=/usr/bin\nsrun timeout 60 ./sim; bash -c "srun true"', undefined],
    ['bash', 'PATH=/usr/bin\ntimeout 60 /usr/lib/plumpos/slurm/srun true', undefined],
    ['sh', 'PATH=/opt/bin:$PATH\nsrun true', undefined],
    ['sh', 'PATH=/usr/bin\nPATH=/usr/lib/plumpos/slurm:$PATH\nsrun true', undefined],
    ['sh', 'old=$PATH\nPATH=/usr/bin\nPATH=$old:/opt\nsrun true', undefined],
    ['bash', 'PATH=/usr/bin\nsrun nice ./x srun.cfg', undefined],
    ['sh', 'PATH=/usr/bin\nif command -v srun; then srun x; else x; fi', undefined],
    ['sh', 'PATH=/usr/bin\nwhich srun\nsrun true', 2],
    ['sh', 'PATH=$SIM_PATH/bin:/opt/path\nsrun true', 2],
    ['sh', 'export A=1 PATH=/usr/bin B=2\nsrun true', 2],
    ['sh', 'PATH=/usr/bin\nwhile squeue -h 2>/dev/null | grep -q .; do sleep 1; done', 2],
    ['sh', 'PATH=/usr/bin\nsacct -j $SLURM_JOB_ID 2>/dev/null', undefined],
    ['sh', 'PATH=/usr/bin\nPATH=${OLD_PATH:-/bin}\nsrun true', undefined],
    ['sh', 'x=$((1<<n))\nPATH=/usr/bin\nsrun true', 3],
    ['sh', 'PATH=/usr/bin ls\nsrun true', undefined],
    ['sh', 'srun true\nPATH=/usr/bin', undefined],
    ['sh', 'old=$PATH\nPATH=/usr/bin\nPATH=$old\nsrun true', undefined],
    ['sh', 'PATH=$(echo "$PATH" | sed s/a/b/)\nsrun true', undefined],
    ['sh', 'export PATH=`echo $PATH | sed s/a/b/`\nsrun true', undefined],
    ['sh', 'cat >next <<END\nPATH=/usr/bin\nEND\nsbatch next', undefined],
  ] as const)
    t.is(hidingLine(`#!/bin/${shell}\n${lines}\n`), expected, lines);
});

test('a branch or a sourced file that replaces PATH counts only if the error may be hidden', (t) => {
  const files: Readonly<Record<string, string>> = {
    site: 'if true; then\n  export PATH=/usr/bin\nfi',
    outer: '. site\nPATH=/opt/bin:$PATH',
    profile: 'PATH=/usr/bin\nfor i in *.sh; do . $i; done',
    venv: 'OLD_PATH=$PATH\nleave() {\n  PATH="$OLD_PATH"\n}\nPATH="$VENV/bin:$PATH"\n. venv',
  };
  const lineIn = (lines: string, discardsErrors = false) =>
    hidingLine(`#!/bin/sh\n${lines}\n`, { discardsErrors, read: (word) => files[word] });
  for (const line of [
    'if [ -d /opt ]; then PATH=/opt; fi',
    '  export PATH=/opt',
    '[ -d /opt ] && PATH=/opt',
    'case $site in a) PATH=/opt;; esac',
    '. site',
    'source outer; . venv',
  ]) {
    for (const call of ['srun a 2>/dev/null', 'srun a >out 2>&1', 'exec 2>errors; sbatch a', 'srun a 2>&1 | tail'])
      t.is(lineIn(`${line}\n${call}`), 2, `${line} ${call}`);
    t.is(lineIn(`${line}\nsrun a`, true), 2, line);
    for (const call of ['srun a >out', 'srun a 2>&1', 'PATH=$PLUMPOS_SLURM_BIN:$PATH; srun a 2>/dev/null'])
      t.is(lineIn(`${line}\n${call}`), undefined, `${line} ${call}`);
  }
  for (const line of ['. profile', '. venv', '. unknown', '(PATH=/opt; ls)', 'true && PATH=/opt ls'])
    t.is(lineIn(`${line}\nsrun a 2>/dev/null`), undefined, line);
});

test("the id of an array's first task means the task only if the job file or the fields show that", (t) => {
  const own = 'squeue -h -j "$SLURM_JOB_ID" -o "%T|%N"; sacct -j$SLURM_JOB_ID; scontrol show job $SLURM_JOB_ID';
  for (const [script, call, expected] of [
    ['./count', 'squeue -h -j 7 -o %i', true],
    ['./count', 'squeue -j 7', true],
    ['./count', 'squeue -h -r -j 7 -o %M', true],
    ['./count', 'sacct -nX -j 7 -o state', true],
    [`${own}; ./count`, 'squeue -h -j 7 -o %i', true],
    ['squeue -h -o %L \\\n -j ${SLURM_ARRAY_JOB_ID} | wc -l', 'squeue -h -o %L -j 7', true],
    ['scontrol show job $SLURM_ARRAY_JOB_ID', 'scontrol show job 7', true],
    [own, 'squeue -h -j 7 -o %T|%N', false],
    [own, 'sacct -j7', false],
    [own, 'scontrol show job 7', false],
    ['./sim', 'squeue -h -j 7 -o %L', false],
    ['./sim', 'sacct -j 7 --format=MaxRSS', false],
    ['./sim', 'scontrol show job 7', false],
  ] as const) {
    const [command = '', ...args] = call.split(' ');
    t.is(asksAboutArray(`#!/bin/sh\n${script}\n`, command, args), expected, `${script}: ${call}`);
  }
});

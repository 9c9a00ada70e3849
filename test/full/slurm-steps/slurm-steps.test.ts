// Steps of srun, and jobs that submit and query jobs, where PlumpOS differs from Slurm by having hosts and migration.
import test from 'ava';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { LabUnderTest, nativeOr } from '../../helpers/lab/lab.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';

const lab = new LabUnderTest();

test.before(() => upForJobs(lab, ['n1', 'n2'], ...nativeOr(), '--cpus', 'n1=2'));
test.after.always(() => lab[Symbol.asyncDispose]());

const sh = userShell(lab, 'steps');
const HELD = 'while [ -e hold ]; do sleep 0.1; done';
const resultOf = (id) => `sacct -nXP -o state,exitcode -j ${id} | xargs`;
const submit = (script, options = '') =>
  sh(`${scriptFile('job.sh', script)}sbatch --parsable -o log ${options} job.sh`);

test.serial('a job migrates with a running and a waiting step, and sacct lists both', async (t) => {
  const id = await submit(
    `#!/bin/bash -l
#SBATCH -n 2 -x n2
touch hold; echo kept >$SLURM_TMPDIR/file; mkdir -m 500 $SLURM_TMPDIR/closed
srun -J first -l sh -c 'touch ready$SLURM_PROCID; ${HELD}; cat $SLURM_TMPDIR/file' >first &
until [ -e ready0 ] && [ -e ready1 ]; do sleep 0.1; done
srun -n 1 sh -c 'ls hold; exit 3' 2>/dev/null &
echo $$ >pid; wait; sort first`,
  );
  const pid = await sh('until [ -s pid ]; do sleep 0.1; done; cat pid');
  const route = (await sh(`squeue -h -j ${id} -o %N`)) === 'head' ? ['n1', 'head'] : ['head', 'n1'];
  for (const target of route) await sh(`plumpos migrate ${pid} ${target}`);
  t.is(await sh(`sacct -nP -o jobname,state -j ${id}.0 | xargs`), 'job.sh|RUNNING first|RUNNING');
  await sh('rm hold');
  await sh.until(resultOf(id), 'COMPLETED|0:0');
  t.is(await sh('cat log'), '0: kept\n1: kept');
  t.is(
    await sh(`sacct -nP -o jobid,state,exitcode,ntasks -j ${id} | tail -n 2 | xargs`),
    `${id}.0|COMPLETED|0:0|2 ${id}.1|FAILED|3:0|1`,
  );
  await sh.until('ls /var/spool/plumpos/$(id -u)', '');
});

test.serial('--signal and scancel reach the steps on a host, and not the script', async (t) => {
  const task = 'trap "echo early" USR1; trap "echo later; exit 0" USR2; while :; do sleep 0.1 & wait; done';
  const id = await submit(`#!/bin/sh\n#SBATCH -t 2 --signal=USR1@110 -w n2\nsrun sh -c '${task}'; echo script`);
  await sh.until('cat log', 'early');
  await sh(`scancel -s USR2 ${id}`);
  await sh.until(resultOf(id), 'COMPLETED|0:0');
  t.is(await sh('xargs <log'), 'early later script');
});

test.serial('srun outside a job runs one job in the foreground', async (t) => {
  const task = 'read word; echo $word $SLURM_PROCID $SLURM_JOB_NAME; exit 4';
  const ended = await sh.try(`echo hello | srun -n 2 -w n1 -J front sh -c '${task}'`);
  t.is(ended.status, 4, ended.stderr);
  t.deepEqual(ended.stdout.trim().split('\n').toSorted(), ['hello 0 front', 'hello 1 front']);
  t.deepEqual(JSON.parse(await sh('plumpos history ended --json')).at(-1).hosts, ['n1']);
  t.regex((await sh.try('srun -n 64 true')).stderr, /The largest is \w+, with 2 CPUs.*--ntasks=2/);
});

test.serial('a job file that submits starts at home, and its jobs get its CPUs and the nodes', async (t) => {
  const id = await submit(`#!/bin/sh
#SBATCH -c 2
sbatch -QW -w head -o /dev/null --wrap 'echo \${SLURM_CPUS_PER_TASK-none} >inner'
sbatch -QW -x head -o /dev/null --wrap 'ls /var/spool/plumpos/store >>inner; echo away >>inner'
squeue -h -j $SLURM_JOB_ID -o %N; touch hold; echo $$ >pid; ${HELD}`);
  await sh.until('cat log; ls hold', 'head\nhold');
  t.is(await sh('xargs <inner; ls /var/spool/plumpos/store'), 'none away');
  await sh('rm hold');
  await sh.until(resultOf(id), 'COMPLETED|0:0');
});

test.serial('the first query keeps a job at home, but asking about itself does not', async (t) => {
  const job = `scontrol show job $SLURM_JOB_ID | grep -c RUNNING; echo $$ >pid; ${HELD}`;
  const moved = await submit(`#!/bin/sh\n${job}`, '$(touch hold; rm -f pid) -w n2');
  await sh.until('cat log', '1');
  await sh('rm hold');
  await sh.until(resultOf(moved), 'COMPLETED|0:0');
  await sh(`touch hold; rm pid; plumpos run --home --detach sh -c 'squeue -h; echo $$ >pid; ${HELD}' >log 2>&1`);
  const refused = await sh.try('until [ -s pid ]; do sleep 0.1; done; plumpos migrate $(cat pid) n1');
  t.regex(refused.stderr, /store of Slurm jobs/);
  await sh('rm hold');
});

test.serial('a job whose sbatch or srun is refused fails, and its log says what to do', async (t) => {
  for (const [command, advice] of [
    ["sbatch --wrap 'touch never'", /counts as FAILED.*runs on another PC.*sbatch -w head/],
    ['env -i $(which sbatch) --wrap true', /counts as FAILED.*runs on another PC/],
    [`srun -O -n 2 bash -c 'echo cmd=init pmi_version=2 >&$PMI_FD; sleep 60'`, /counts as FAILED.*mpirun -n 2 bash/],
    ['env -i $(which srun) --multi-prog list', /counts as FAILED.*'--multi-prog' is refused/],
    ['sbatch --deadline now --wrap true', /counts as FAILED.*--deadline is refused/],
    ['scancel $SLURM_JOB_ID', /counts as FAILED.*scancel: this job cannot/],
    ['sbatch --no-such next.sh', /counts as FAILED.*sbatch: unrecognized option '--no-such'/],
    ['scancel $SLURM_JOB_ID.0', /counts as FAILED.*a single step cannot be cancelled/],
    ['scontrol requeue 99999', /counts as FAILED.*scontrol: this job cannot/],
    ['srun -n many true', /counts as FAILED.*Invalid numeric value/],
    ['srun true : false', /counts as FAILED.*':' is refused/],
    ['srun --multi-prog list', /counts as FAILED.*'--multi-prog' is refused/],
  ]) {
    const id = await submit(`#!/bin/sh\n${command}\necho end`, '-w n1');
    await sh.until(resultOf(id), 'FAILED|1:0');
    t.regex(await sh('cat log; ls'), advice);
  }
  t.like(await sh.try(`srun -w n1 sh -c 'sbatch --wrap true; echo end'`), { status: 1 });
});

test.serial('srun is found without any PATH, starts 512 tasks, and is not hidden silently', async (t) => {
  const id = await submit(
    '#!/bin/sh\nulimit -Sn 1024; srun -O -n 512 sh -c "ulimit -n" | uniq -c',
    '--export=NIL -w head',
  );
  await sh.until(resultOf(id), 'COMPLETED|0:0');
  t.is(await sh('cat log'), '512 1024');
  await t.throwsAsync(submit('#!/bin/sh\nPATH=/usr/bin\nsrun true &\nwait'), { message: /line 2 .* replaces PATH/ });
  await sh('echo PATH=/usr/bin >site.sh');
  for (const script of ['sh\n. ./site.sh\nsrun true &\nwait', 'bash\n. ./site.sh\ntimeout 9 srun true\necho end']) {
    await sh.until(resultOf(await submit(`#!/bin/${script}`, '-w n1')), 'FAILED|1:0');
    t.regex(await sh('tail -n 1 log'), /counts as FAILED.*srun was not found.*add :\$PATH/);
  }
  for (const [script, options] of [
    ['. "$SLURM_SUBMIT_DIR"/site.sh\nsrun true 2>/dev/null', ''],
    ['. ./site.sh\nsrun true', '-e /dev/null'],
  ])
    await t.throwsAsync(submit(`#!/bin/sh\n${script}\necho end`, options), { message: /line 2 .* sources a file/ });
  const profile = '#!/bin/sh\n. /etc/profile\nsrun echo step 2>/dev/null';
  await sh.until(resultOf(await submit(profile)), 'COMPLETED|0:0');
  await sh.until(resultOf(await submit('#!/bin/sh\nPATH=/usr/bin:/bin ls\nsrun true')), 'COMPLETED|0:0');
});

test.serial('bash finds srun and sbatch after a job file has replaced PATH', async (t) => {
  await sh("echo 'export PATH=/usr/local/bin:/usr/bin:/bin' >site.sh");
  const loop = `for i in 1 2; do srun --export=NONE bash -c "srun touch found.$i" & done; wait`;
  for (const [command, options] of [
    [loop, '-w n1'],
    ["sbatch -W -o /dev/null --wrap 'touch found.3'", ''],
  ])
    await sh.until(resultOf(await submit(`#!/bin/bash\n. ./site.sh\n${command}\necho end`, options)), 'COMPLETED|0:0');
  t.is(await sh('echo found.*'), 'found.1 found.2 found.3');
});

test.serial('a slow reader gets all output of a step, and a process left behind cannot hold the step', async (t) => {
  // 1031 is F_SETPIPE_SZ, so each task ends with all of its output still in the pipe.
  const id = await submit(`#!/bin/bash
#SBATCH -O -n 2
slowly() { perl -e 'while ($n = sysread STDIN, $_, 65536) { $sum += $n; select undef, undef, undef, .15 } print "$sum\\n"'; }
srun perl -e 'fcntl STDOUT, 1031, 1 << 20 or die; print "x" x 99, "\\n" for 1 .. 8000' | slowly
srun sh -c 'yes & sleep 0.1' 2>&1 >/dev/null | grep -c 'has left a process behind'`);
  await sh.until(resultOf(id), 'COMPLETED|0:0');
  t.is(await sh('cat log'), '1600000\n2');
});

test.serial('a job that was made smaller than its steps fails, and runs with the advice in its log', async (t) => {
  const script = '#!/bin/bash\n#SBATCH -n 8\nfor i in 1 2; do srun -n 4 touch part.$i & done; wait';
  await sh.until(resultOf(await submit(script, '--ntasks=1')), 'FAILED|1:0');
  t.regex(await sh('tail -n 1 log'), /counts as FAILED.*needs 4 CPUs, and the job has 1.*add --overcommit to sbatch/);
  await sh.until(resultOf(await submit(script, '--ntasks=1 --overcommit')), 'COMPLETED|0:0');
  t.is(await sh('echo part.*'), 'part.1 part.2');
  await sh.until(resultOf(await submit(script.replace('-n 8', '--exclusive'))), 'FAILED|1:0');
});

test.serial('an unknown dependency fails the submitting job, but a test or an idle scancel does not', async (t) => {
  await sh.until(resultOf(await submit('#!/bin/sh\nsbatch -d afterok:99999 --wrap true\necho end')), 'FAILED|1:0');
  t.regex(await sh('tail -n 1 log'), /counts as FAILED.*you have no job 99999/);
  const tests =
    'sbatch --test-only --no-such; sbatch --test --deadline now --wrap true; sbatch --test-only --wrap true';
  await sh.until(resultOf(await submit(`#!/bin/sh\n${tests}; scancel $none; true`, '-w n1')), 'COMPLETED|0:0');
  await sh.until(resultOf(await submit('#!/bin/sh\nscancel 99999; true', '-w head')), 'COMPLETED|0:0');
});

test.serial('a job file that waits for others with squeue starts at home, and fails on a node', async (t) => {
  await sh(`touch hold; sbatch -J producer -w n2 -o /dev/null --wrap '${HELD}; echo made >made'`);
  const script = `#!/bin/sh
while squeue -h -n producer | grep -q .; do rm -f hold; sleep 0.2; done
cat made; true`;
  await sh.until(resultOf(await submit(script, '-w n1')), 'FAILED|1:0');
  t.regex(await sh('tail -n 1 log'), /counts as FAILED.*squeue: this job cannot.*sbatch -w head/);
  const id = await submit(script);
  await sh.until(resultOf(id), 'COMPLETED|0:0');
  t.is(await sh(`cat log; sacct -nXP -o nodelist -j ${id}`), 'made\nhead');
});

test.serial('an unanswered query fails a job wherever it is called, unless it is about the job itself', async (t) => {
  await sh(scriptFile('count', '#!/bin/sh\nsqueue -h "$@" | wc -l'));
  for (const [args, host] of [
    ['', 'n1'],
    ['-o %Q', 'head'],
  ]) {
    await sh.until(resultOf(await submit(`#!/bin/sh\n./count ${args}`, `-w ${host}`)), 'FAILED|1:0');
    t.regex(await sh('tail -n 1 log'), /counts as FAILED.*squeue: /);
  }
  for (const query of ['./count -r -j', './count -o %i -j', 'sacct -n -j', 'scontrol show job']) {
    const array = await submit(`#!/bin/sh\n${query} $SLURM_ARRAY_JOB_ID; true`, '-w n1 --array=1');
    await sh.until(resultOf(array), 'FAILED|1:0');
  }
  const own = '#!/bin/sh\nsacct -j $SLURM_JOB_ID 2>/dev/null; squeue -h -j $SLURM_JOB_ID -o "%T %l"';
  for (const array of ['', '--array=1']) {
    await sh.until(resultOf(await submit(own, `-w n1 -t 5 ${array}`)), 'COMPLETED|0:0');
    t.is(await sh('cat log'), 'RUNNING 5:00');
  }
});

test.serial('a job fails if it calls the module function that --export has dropped', async (t) => {
  await sh(scriptFile('job.sh', '#!/bin/bash\nmodule load sim 2>/dev/null\necho end'));
  const withModule = (options: string) =>
    sh.try(`bash -c 'module() { :; }; export -f module; sbatch -W -w n1 -o log ${options} job.sh'`);
  t.like(await withModule('--export=NONE'), { status: 1 });
  t.regex(await sh('tail -n 1 log'), /counts as FAILED.*module was not found.*--export=ALL/);
  t.like(await withModule(''), { status: 0 });
  t.like(await sh.try('sbatch -W -o log --export=NONE job.sh'), { status: 0 });
});

test.serial('a misplaced directive is named on a terminal, and otherwise in the log', async (t) => {
  await sh.until(resultOf(await submit('#!/bin/sh\nset -e\n#SBATCH --array=1-2\necho ran')), 'COMPLETED|0:0');
  t.regex(await sh('cat log'), /^ran\nplumpos: warning: sbatch: the script's line 3 had no effect/);
  t.regex(await sh("script -qec 'sbatch -W -o log job.sh' /dev/null; cat log"), /^sbatch: .*line 3 .*\nran$/s);
});

test.serial('an array of jobs that wait for their own jobs leaves those room under the limit on jobs', async (t) => {
  const { jobs } = await lab.answer('head', '/v1/ctl');
  await lab.on('head', 'plumpos', 'ctl', 'set', 'jobs', '4');
  t.teardown(() => lab.on('head', 'plumpos', 'ctl', 'set', 'jobs', `${jobs}`));
  const id = await submit('#!/bin/sh\nsbatch -W -o /dev/null --wrap "echo $SLURM_ARRAY_TASK_ID >>children"', '-a 1-6');
  await sh.until(`sacct -nXP -o state -j ${id} | uniq -c | xargs`, '6 COMPLETED');
  t.is(await sh('sort children | xargs'), '1 2 3 4 5 6');
});

test.serial('--begin delays a job, and an unknown name in --exclude gets a notice', async (t) => {
  const late = await sh(`sbatch --parsable -b now+1day --wrap true`);
  t.is(await sh(`squeue --start -h -o '%i %r'; scancel ${late}`), `${late} BeginTime`);
  const begin = Number(await sh('date +%s')) + 3;
  const ended = await sh.try(
    `sbatch -W -b now+3 -x 'gpu[01-03],head' -o log --wrap 'date +%s' >/dev/null 2>said; cat log; cat said >&2`,
  );
  t.true(Number(ended.stdout) >= begin, ended.stdout);
  t.is(ended.stderr, 'sbatch: --exclude names gpu01 and 2 more, which no member is called now\n');
});

test.serial('sinfo lists the members as one partition', async (t) => {
  t.is(await sh(`sinfo -h -o '%P %D %N'; sinfo -hN -n n1,n2 -o '%N %c'`), 'plumpos* 3 head,n1,n2\nn1 2\nn2 1');
});

test.serial("the calls of Snakemake's Slurm plugin submit, follow and cancel its jobs", async (t) => {
  t.is(await sh('sinfo -o %P'), 'PARTITION\nplumpos*');
  t.regex(await sh('scontrol show config'), /^MinJobAge += 300 sec$/m);
  t.is(await sh('sacct -nu "$USER" -o Account%256 | tail -n 1'), '');
  const run = (command) =>
    sh(`sbatch --parsable --job-name 7f3e --output "logs/rule_a/%j.log" --export=ALL --comment "rule_a" -p plumpos \
-t 10 --mem 100 --ntasks=1 --cpus-per-task=1 -D "$PWD" --wrap="srun -n1 --cpu-bind=q --cpus-per-task 1 ${command}"`);
  const [good, bad, long] = [await run('true'), await run('false'), await run('sleep 600')];
  const states = `sacct -X --parsable2 --clusters all --noheader --format=JobIdRaw,State \
--starttime $(date -d '2 days ago' +%FT%H:00) --endtime now --name 7f3e | xargs`;
  await sh.until(states, `${good}|COMPLETED ${bad}|FAILED ${long}|RUNNING`);
  t.regex(await sh(`sacct -j ${bad} -n -X -o nodelist%-256`), /^(?:head|n1|n2)$/);
  t.is(await sh(`squeue --format='%i|%T' --states=all --noheader --name 7f3e | grep -c '|'`), '3');
  t.is(await sh(`sacct -nXP --units=G -o ReqMem,AllocTRES -j ${good}`), '0.10G|billing=1,cpu=1,mem=0.10G,node=1');
  await sh(`scancel ${long} --clusters=all`);
  await sh.until(states, `${good}|COMPLETED ${bad}|FAILED ${long}|CANCELLED by 1000`);
  await sh.until('plumpos ps --json', '[]');
});

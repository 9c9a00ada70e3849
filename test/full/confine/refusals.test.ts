// A confined user learns of each difference that her list makes.
import test from 'ava';
import { labForJobs } from '../../helpers/lab/lab-fixtures.ts';
import { userShell } from '../../helpers/lab/user-shell.ts';

const lab = labForJobs();
const sh = userShell(lab, 'study');

/** It ignores that it cannot read its settings. */
const CARELESS = 'cat ~/.settings 2>/dev/null; true';
const REFUSAL =
  'a confined job fails, because it could not read /home/alice/.settings (plumpos confine --read /home/alice/.settings, or --hide)';

test.after.always(() => sh.try('plumpos confine --off'));

test.serial('confine names the running jobs that keep their rights', async (t) => {
  const pid = await sh('echo fast >~/.settings; plumpos run --detach --on n1 sleep 1000 </dev/null');
  const { stdout, stderr } = await sh.try('plumpos confine .');
  await sh(`plumpos kill ${pid}`);
  await sh.until('plumpos ps --json', '[]');
  t.is(stdout, 'write  /home/alice/study\n');
  t.regex(stderr, new RegExp(`keep their earlier rights until they end: ${pid}\n`));
  t.like(JSON.parse(await sh('plumpos confine --json')), { confined: true, earlierJobs: [] });
});

test.serial('a refused read fails the job, and the history records that', async (t) => {
  for (const where of ['--home', '--on n1'])
    t.like(await sh.try(`plumpos run ${where} sh -c '${CARELESS}'`), {
      status: 1,
      stderr: `plumpos run: warning: ${REFUSAL}\n`,
    });
  await sh.until(
    'plumpos history ended --json | grep -o \'"status": *[0-9]*\' | tail -n 2 | tr -d " " | xargs',
    'status:1 status:1',
  );
});

test.serial('a batch says a refusal once, logs each failure, and blames no host', async (t) => {
  const { status, stderr } = await sh.try(`plumpos batch --joblog log '${CARELESS} {}' ::: $(seq 12)`);
  t.is(status, 1);
  t.is(stderr.split(REFUSAL).length, 2, stderr);
  t.is(stderr.match(/warning/g)?.length, 1, stderr);
  t.is(await sh('tail -n +2 log | cut -f 7 | sort -u'), '1');
});

test.serial('Slurm records a refused read, and a log outside of the list gets no planted link', async (t) => {
  const id = (await sh.try(`sbatch --parsable --wait -w n1 -o log.txt --wrap 'srun echo step; ${CARELESS}'`)).stdout;
  t.is(await sh(`sacct -nXP -o state,exitcode -j ${id}`), 'FAILED|1:0');
  t.regex(await sh('cat log.txt'), /^step\n.*could not read \/home\/alice\/\.settings/);
  await sh.try(`sbatch --wait -w n1 --wrap 'ln -s ~/.settings next.log'; sbatch --wait -o next.log --wrap 'echo slow'`);
  t.is(await sh('cat ~/.settings'), 'fast');
});

test.serial('--hide and --read cure a refusal, and --remove undoes them', async (t) => {
  const run = (change: string) => sh.try(`plumpos confine ${change} >/dev/null 2>&1; plumpos run sh -c '${CARELESS}'`);
  t.like(await run('--hide ~/.settings'), { status: 0, stdout: '', stderr: '' });
  t.like(await run('--read ~/.settings'), { status: 0, stdout: 'fast\n', stderr: '' });
  await sh('echo exact >~/.settings.new; mv ~/.settings.new ~/.settings');
  t.like(await run(''), { status: 0, stdout: 'exact\n' });
  t.like(await run('--remove ~/.settings'), { status: 1, stdout: '' });
});

test.serial("a job reports what it misses and leaves in the jobs' own /tmp", async (t) => {
  const { stderr } = await sh.try("touch /tmp/input; plumpos run sh -c 'test -e /tmp/input; echo 1 >/tmp/output'");
  t.regex(stderr, /did not find \/tmp\/input, because it looked in the jobs' own \/tmp/);
  t.is(await sh(`cat ${/left files in .* which is (.*)/.exec(stderr)?.[1]}/output`), '1');
  const again = await sh.try("echo 2 >/tmp/output; plumpos run sh -c 'cat /tmp/output; echo /tmp/*'");
  t.regex(again.stderr, /an older \/tmp\/output than yours.*\n.*has listed the jobs' own \/tmp/);
  const many = await sh.try("plumpos run sh -c 'touch /tmp/first; for i in $(seq 300); do rm $(mktemp); done'");
  t.regex(many.stderr, /has left files/);
});

test.serial('a job that leaves a background process has its own status', async (t) => {
  t.like(await sh.try("plumpos run sh -c 'sleep 1 >/dev/null 2>&1 &'"), { status: 0, stderr: '' });
  t.like(await sh.try(`plumpos run sh -c '${CARELESS}; sleep 1 >/dev/null 2>&1 &'`), { status: 1 });
});

test.serial("Slurm follows no host's link through one of the user's own", async (t) => {
  await sh("ln -s .. up; plumpos run sh -c 'ln -s up/.settings planted; ln -s up/.new dangling; ln -s log.txt inner'");
  for (const files of ['-o planted', '-o dangling', '-i planted -o copy'])
    t.not((await sh.try(`sbatch --wait ${files} --wrap 'cat; echo host'`)).status, 0);
  t.is(await sh('cat ~/.settings copy; ! test -e ~/.new'), 'exact');
  t.is(await sh("sbatch -Q --wait -o inner --wrap 'echo host'; cat log.txt"), 'host');
});

for (const [command, reason] of [
  ['plumpos confine /', /whole home directory/],
  ['plumpos confine --read ~', /whole home directory/],
  ['plumpos confine missing', /not a directory/],
  ['plumpos confine --hide log', /cannot be hidden/],
  ['plumpos confine --remove /usr', /not in your list/],
  ['plumpos auto on', /confined, and a process that already runs cannot be/],
  ['plumpos run --net host true', /--net host/],
  ['plumpos run cat /tmp/input', /do not see your \/tmp\/input/],
  ['plumpos run true 5<~/.settings', /descriptor 5/],
  ['mkdir -p ~/other; cd ~/other; plumpos run true', /plumpos confine \/home\/alice\/other/],
  ['plumpos run --home plumpos confine --off', /is confined/],
  ['plumpos run --home sbatch --wrap true', /is confined/],
] as const)
  test.serial(`'${command}' is refused with the reason`, async (t) => {
    const { status, stderr } = await sh.try(command);
    t.not(status, 0);
    t.regex(stderr, reason);
    t.is(await sh('plumpos confine'), 'write  /home/alice/study');
  });

test.serial('--off gives jobs all files again', async (t) => {
  t.is(await sh(`plumpos confine --off; plumpos run --on n1 sh -c '${CARELESS}'`), 'exact');
});

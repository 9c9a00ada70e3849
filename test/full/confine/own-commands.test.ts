// What a host leaves in a confined user's directories gives it nothing through her later commands.
import test from 'ava';
import { until } from '../../helpers/jobs/unreached-cases.ts';
import { labForJobs } from '../../helpers/lab/lab-fixtures.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';

const lab = labForJobs();
const sh = userShell(lab, 'desk/project');
const DESK = '/home/alice/desk';

test.serial.before(() =>
  sh('mkdir ../private ../results; echo secret >../private/key; ln -s ../private own; plumpos confine .'),
);
test.after.always(() => sh.try('plumpos confine --off'));

test.serial('a refused write fails the job, and the printed command cures it', async (t) => {
  for (const [file, cure] of [
    ['../results/1', `plumpos confine ${DESK}/results`],
    ['~/.counter', 'plumpos confine --hide /home/alice/.counter'],
  ]) {
    const run = () => sh.try(`plumpos run --on n1 sh -c '(echo 1 >${file}) 2>/dev/null; true'`);
    const { status, stderr } = await run();
    t.is(status, 1);
    t.is(/fails, because it could not change .* \((.*)\)/.exec(stderr)?.[1], cure);
    await sh(cure);
    t.like(await run(), { status: 0, stderr: '' });
  }
  t.is(await sh('cat ../results/1; ! test -e ~/.counter'), '1');
});

test.serial('git takes no optional lock in a job, a needed one fails it, and no cure opens .git', async (t) => {
  const job = 'echo $GIT_OPTIONAL_LOCKS; touch .git/index.lock 2>/dev/null; true';
  const { status, stdout, stderr } = await sh.try(`mkdir .git; plumpos run --on n1 sh -c '${job}'`);
  await sh('rmdir .git');
  t.deepEqual([status, stdout], [1, '0\n']);
  t.regex(stderr, /could not change .*\(run that git command outside of the job\)/);
});

test.serial('the #SBATCH lines of a job file reach nothing outside of the list', async (t) => {
  for (const line of ['--input=../private/key', `--output=${DESK}/private/key`, '-e own/key', '-o .git/config']) {
    const { status, stderr } = await sh.try(
      `${scriptFile('job', `#!/bin/sh\n#SBATCH ${line}\ncat >copy`)}sbatch -W job`,
    );
    t.not(status, 0);
    t.regex(stderr, /outside of what your list allows/);
  }
  t.is(await sh('cat ../private/key; ! test -e copy'), 'secret');
});

test.serial('--off is refused while work waits, and a link that is made meanwhile is not followed', async (t) => {
  const id = await sh("sbatch --parsable --hold -o late --wrap 'echo host'");
  t.regex(
    (await sh.try('plumpos confine --off')).stderr,
    new RegExp(`would no longer be confined.*scancel ${id}`, 's'),
  );
  await sh(`ln -s own/key late; scontrol release ${id}`);
  await sh.until(`sacct -nXP -o state -j ${id}`, 'FAILED');
  for (const start of ['plumpos batch --detach', 'plumpos batch']) {
    const { stderr } = await sh.try(`${start} 'touch runs{}; ${until('[ -e go ]')}' ::: 1 >/dev/null &
      ${until('[ -e runs1 ]')}; plumpos confine --off; touch go; wait; plumpos sweeps wait; rm runs1 go`);
    t.regex(stderr, /would no longer be confined/);
  }
  const idle = await sh.try(`{ echo 1; ${until('[ -e go ]')}; } | plumpos batch 'touch runs{}' &
    ${until('[ -e runs1 ] && [ "$(plumpos ps --json)" = "[]" ]')}; plumpos confine --off; touch go; wait`);
  t.regex(idle.stderr, /a running batch would no longer be confined/);
  t.like(JSON.parse(await sh('plumpos confine --json')), { confined: true });
  t.is(await sh('cat ../private/key'), 'secret');
});

async function savedJob(script, options) {
  const pid = await sh(`rm -f go ready; plumpos run --on n1 sh -c '${script}' </dev/null >>log 2>/dev/null & echo $!`);
  await sh.until('ls ready', 'ready');
  const { id } = JSON.parse(await sh(`plumpos checkpoint ${options} --json ${pid}`));
  await sh.until('touch go; plumpos ps --json', '[]');
  return id;
}

test.serial('a resume does not continue a log through a link', async (t) => {
  const id = await savedJob(`touch ready; ${until('[ -e go ]')}; echo host`, '--stop');
  t.is(await sh(`plumpos run --on n1 ln -sf own/key log; plumpos resume --on n1 ${id}; rm log`), 'host');
  t.is(await sh('cat ../private/key'), 'secret');
});

test.serial('a resume recreates no output through a link', async (t) => {
  await sh('mkdir out');
  const id = await savedJob(
    `exec 3>out/r.part; touch ready; ${until('[ -e go ]')}; echo r >&3; mv out/r.part r; exit 7`,
    '',
  );
  await sh("plumpos run --on n1 sh -c 'rmdir out; ln -s own out'");
  t.not((await sh.try(`plumpos resume --on n1 ${id}`)).status, 7);
  t.is(await sh('ls ../private'), 'key');
  t.is((await sh.try(`rm out; mkdir out; plumpos resume --on n1 ${id}`)).status, 7);
});

test.serial('a read-only file that is newer than the job cannot be changed through a hard link', async (t) => {
  const job = `touch ready; ${until('[ -e go ]')}; ln .git/config mine && echo host >>mine`;
  await sh.try(`rm -f go ready; plumpos run --on n1 sh -c '${job}' & ${until('[ -e ready ]')}
    mkdir .git; echo user >.git/config; touch go; wait`);
  t.is(await sh('cat .git/config'), 'user');
});

test.serial('one directory cannot be listed by two paths, even if the second one is mounted later', async (t) => {
  const bind = (point) => lab.on('head', 'sh', '-ec', `mkdir ${point}; mount --bind ${DESK}/results ${point}`);
  t.teardown(() => lab.on('head', 'umount', '-l', `${DESK}/twin`, `${DESK}/project/twin`));
  await bind(`${DESK}/twin`);
  t.regex((await sh.try('plumpos confine --read ../twin')).stderr, /are the same directory/);
  await bind(`${DESK}/project/twin`);
  t.regex((await sh.try('plumpos run --on n1 cp twin/1 ../results/1')).stderr, /are the same directory/);
  t.is(await sh('cat ../results/1'), '1');
});

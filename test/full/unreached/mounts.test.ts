// A job that uses a mount which it does not get fails with the cure, and one that only passes by succeeds.
import test from 'ava';
import { readMounts } from '#runtime/system/linux/files/mount-table.ts';
import { uniqueMountId } from '#runtime/system/linux/files/unique-mount-id.ts';
import { until } from '../../helpers/jobs/unreached-cases.ts';
import { killAgent } from '../../helpers/lab/agents.ts';
import { labForJobs } from '../../helpers/lab/lab-fixtures.ts';
import { userShell } from '../../helpers/lab/user-shell.ts';

const lab = labForJobs();
const sh = userShell(lab, 'mounts');
const asRoot = (script) => lab.on('head', 'sh', '-ec', script);

const SHARE = '/home/alice/mounts/my share';
const SHARES = '/run/user/1000/gvfs';
const noteFor = (mount, word = mount) =>
  `the job fails, because it used ${mount}, a mount that it does not get (run it with --home --nomig, or first: plumpos mounts --add ${word})`;
const NOTE = noteFor(SHARE, `'${SHARE}'`);
/** It counts the files in $DATA, and ignores every error. */
const COUNT = 'ls "$DATA" 2>/dev/null | grep -c csv; true';
const withData = (command, data = SHARE) => `export DATA='${data}'; ${command}`;
const count = (options, data) => sh.try(withData(`plumpos run ${options} sh -c '${COUNT}'`, data));
const counted = { status: 0, stdout: '3\n', stderr: '' };
const failed = (note) => ({ status: 1, stderr: `plumpos run: warning: ${note}\n` });

test.serial.before(async () => {
  await sh(`mkdir -p real/bin real/empty 'my share' later frozen; touch real/1.csv real/2.csv real/3.csv; ln -s bin real/current
    bindfs --no-allow-other real 'my share'`);
});

test.serial('each job that lists an unlisted mount fails, and both cures work', async (t) => {
  for (let i = 0; i < 2; i++) t.like(await count('--on n1'), failed(NOTE));
  t.regex(await sh('plumpos history ended --json'), /"status": *1,.*"text": *"the job fails, because it used/s);
  t.like(await count('--home --nomig'), counted);
  await sh(NOTE.slice(NOTE.indexOf('plumpos mounts'), -1));
  t.like(await count('--on n1'), counted);
  await sh(`plumpos mounts --remove '${SHARE}' 2>&1`);
});

for (const [what, script] of [
  ['tests for a file', 'test -f "$DATA/1.csv"'],
  ['creates a file', 'echo 1 >"$DATA/empty/new"'],
  ['lists a subdirectory', 'cd "$DATA/bin" && ls ..'],
])
  test.serial(`a job that ${what} in an unlisted mount fails, although it ignores the error`, async (t) => {
    t.like(await sh.try(withData(`plumpos run --on n1 sh -c '(${script}) >/dev/null 2>&1; true'`)), failed(NOTE));
  });

for (const script of [
  'df; ls -l; stat "$DATA"',
  'find . -xdev',
  'ls /run; ! test -e /run/systemd; id -un',
  'PATH="$DATA/bin:$DATA/current:$DATA/none:$PATH"; env true',
  'test -L "$DATA/current"; test "$(readlink -f "$DATA/current")" = "$DATA/bin"',
  'test -d "$DATA/bin"; ! test -e "$DATA/none"; ls "$DATA/empty"',
])
  test.serial(`a job that only passes by succeeds: ${script}`, async (t) => {
    t.like(await sh.try(withData(`plumpos run --on n1 sh -ec '${script}'`)), { status: 0, stderr: '' });
  });

test.serial(
  'a note outlasts a move and a restart of the agent, prevents a checkpoint, and fails no other job',
  async (t) => {
    const wait = until('[ -e go ]');
    const start = (script) =>
      sh(withData(`plumpos run --detach --on n1,n2 sh -c 'exec >/dev/null; ${script}' </dev/null 2>>err`));
    const noted = await start(`${COUNT}; touch looked; ${wait}`);
    const other = await start(wait);
    await sh.until('ls looked', 'looked');
    t.regex((await sh.try(`plumpos checkpoint ${noted}`)).stderr, /a mount that it does not get/);
    for (const pid of [noted, other]) await sh(`plumpos migrate ${pid} n1 || plumpos migrate ${pid} n2`);
    await sh(`plumpos migrate ${noted} head`);
    await asRoot(killAgent(true));
    await sh.until('plumpos ps | grep -c running', '2');
    t.is(await sh(`touch go; for pid in ${noted} ${other}; do plumpos wait $pid; echo $?; done`), '1\n0');
    await sh.until('grep -c "does not get" err', '1');
  },
);

test.serial('a job that has started at home fails if it writes there after its move', async (t) => {
  const job = `plumpos run --home sh -c 'touch waits; ${until('[ -e moved ]')}; touch "$DATA/new" 2>/dev/null; true'`;
  const script = `${job} & ${until('[ -e waits ]')}; plumpos migrate $! n1 >/dev/null; touch moved; wait $!`;
  t.like(await sh.try(withData(script)), failed(NOTE));
});

test.serial('a job with a note does not succeed if the agent cannot be reached', async (t) => {
  const script = `${COUNT}; touch noted; ${until('[ -e stopped ]')}`;
  const job = sh.try(withData(`plumpos run --on n1 sh -c '${script}'`));
  await sh.until('ls noted', 'noted');
  await asRoot('mv /run/plumpos/run.sock /run/plumpos/away.sock');
  await sh('touch stopped');
  const { status, stderr } = await job;
  await asRoot('mv /run/plumpos/away.sock /run/plumpos/run.sock');
  t.is(status, 125);
  t.regex(stderr, /could not reach a file, and the agent cannot tell which/);
});

test.serial(
  'a batch says a note once, logs each failure and blames no host, and --home --nomig cures it',
  async (t) => {
    const batch = (options) => sh.try(withData(`plumpos batch ${options} '${COUNT} {}' ::: $(seq 12)`));
    const { status, stderr } = await batch('--only n1,n2 --joblog log');
    t.is(status, 1);
    t.is(stderr.split(NOTE).length, 2, stderr);
    t.is(stderr.match(/warning/g)?.length, 1, stderr);
    t.is(await sh('tail -n +2 log | cut -f 7 | sort -u'), '1');
    t.like(await batch('--home --nomig'), { status: 0, stdout: '3\n'.repeat(12) });
  },
);

test.serial('Slurm records a note, and --home --nomig cures it', async (t) => {
  const submit = async (options) => {
    const { stdout } = await sh.try(withData(`sbatch --parsable --wait ${options} -o slurm.log --wrap '${COUNT}'`));
    return await sh(`sacct -nXP -o state,exitcode -j ${stdout.trim()}; cat slurm.log`);
  };
  t.is(await submit('-w n1'), `FAILED|1:0\n0\nplumpos: warning: ${NOTE}`);
  t.is(await submit('--home --nomig'), 'COMPLETED|0:0\n3');
});

for (const [where, mount] of [
  ['in a directory of the user', '/home/alice/mounts/later'],
  ['in a system directory', '/mnt/later'],
  ['among removable disks', '/run/media/alice/later'],
])
  test.serial(`a job fails if it looks into a mount that was made ${where} after its start`, async (t) => {
    await asRoot(`mkdir -p ${mount}`);
    const look = 'ls "$DATA"; test -e "$DATA/1.csv"';
    const script = `${look}; touch early; ${until('[ -e mounted ]')}; sleep 0.5; ${look}; true`;
    const job = sh.try(withData(`rm -f mounted; plumpos run --on n1 sh -c '${script}' 2>&1 | grep warning`, mount));
    await sh.until('rm early && echo waits', 'waits');
    await asRoot(`mount --bind /home/alice/mounts/real ${mount}; touch /home/alice/mounts/mounted`);
    t.is((await job).stdout, `plumpos run: warning: ${noteFor(mount)}\n`);
    t.like(await count('--on n1', mount), counted);
    await asRoot(`umount -l ${mount}; rmdir ${mount}`);
    await sh.until(withData(`plumpos run --on n1 sh -c 'test -d "$DATA" || echo gone'`, mount), 'gone');
  });

test.serial("GNOME's shares fail a job only while there are any, and can be listed", async (t) => {
  await asRoot(`mkdir -p /run/user/1000; mountpoint -q /run/user/1000 || mount -t tmpfs user /run/user/1000
    install -d -o alice ${SHARES}`);
  await sh(`mkdir shares; bindfs --no-allow-other shares ${SHARES}`);
  const probe = "plumpos run --on n1 sh -c 'ls /run/user/1000 2>/dev/null; test -e /run/user/1000/bus; true'";
  t.like(await count('--on n1', SHARES), { status: 0, stdout: '0\n', stderr: '' });
  await sh('mkdir shares/nas; cp real/*.csv shares/nas');
  t.like(await count('--on n1', `${SHARES}/nas`), failed(noteFor(SHARES)));
  t.like(await sh.try(probe), { status: 0, stdout: 'gvfs\n', stderr: '' });
  t.like(await sh.try("plumpos run --on n1 sh -c ': /run/user/*/gvfs/*'"), failed(noteFor(SHARES)));
  await sh(`plumpos mounts --add ${SHARES}`);
  t.like(await count('--on n1', `${SHARES}/nas`), counted);
  await sh(`plumpos mounts --remove ${SHARES} 2>&1; fusermount3 -uz ${SHARES}`);
});

/** Only these kernels have unique mount IDs. A native lab has the kernel of this machine. */
const sinceLinux68 = uniqueMountId(readMounts()[0].id) === undefined ? test.serial.skip : test.serial;

sinceLinux68('a new job gets the directory that has replaced the source of a bind mount of FUSE', async (t) => {
  await asRoot('cd /srv; mkdir -p inputs fuse bound; bindfs inputs fuse');
  t.teardown(() => asRoot('umount -l /srv/bound /srv/fuse'));
  const bind = (text) =>
    asRoot(`cd /srv; if [ -d fuse/source ]; then umount bound; mv fuse/source fuse/before-${text}; fi
      mkdir fuse/source; echo ${text} >fuse/source/file; mount --bind fuse/source bound`);
  await bind('first');
  // This job keeps the file server and its volumes alive.
  const pid = await sh(
    'plumpos mounts --add /srv/bound >/dev/null 2>&1; plumpos run --detach --on n1 sleep 600 2>/dev/null',
  );
  t.teardown(() => sh(`plumpos kill ${pid}; plumpos mounts --remove /srv/bound 2>&1`));
  for (const text of ['second', 'third']) {
    await bind(text);
    t.is(await sh('plumpos run --on n1 cat /srv/bound/file'), text);
  }
});

test.serial('a mount that hangs fails the job that looks into it, and stalls no other', async (t) => {
  const frozen = '/home/alice/mounts/frozen';
  const pid =
    await sh(`bindfs -f --no-allow-other real frozen >/dev/null 2>&1 </dev/null & ${until('[ -e frozen/bin ]')}
    kill -STOP $!; sleep 1.5; echo $!`);
  t.teardown(() => sh(`kill -CONT ${pid}; fusermount3 -uz frozen`));
  // The command must not name the mount, or it would wait at home as a plain one does.
  const looking = sh.try(withData("plumpos run --on n1 sh -c 'printenv DATA | xargs ls 2>/dev/null; true'", frozen));
  const passing = `plumpos run --on n1 sh -ec 'ls -l; df; test -d "$DATA/bin"'`;
  t.like(await sh.try(withData(passing)), { status: 0, stderr: '' });
  t.like(await looking, failed(noteFor(frozen)));
  t.like(await sh.try(withData(passing)), { status: 0, stderr: '' });
});

// A confined job gets the listed files and no others, on every host.
import test from 'ava';
import { script } from '../../helpers/jobs/job-scripts.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';

const lab = labForJobs();
const sh = userShell(lab, 'room/project');

const SIMULATE = `#!/bin/sh
scratch=$(mktemp); seq $((20000 * $1)) | cat - ../data/reference | sort -r >$scratch
mkdir -p run$1 done; ln -s ../sim run$1/sim; cksum <$scratch >run$1/sum; mv run$1/sum done/$1; rm $scratch`;
const STATE = "stat -c '%n %s %a %h %y' .. ../private ../private/* ../data/* .git";
const CONFINE = 'plumpos confine .; plumpos confine --read ../data';

/** The control of a check: what the script prints if alice is not confined. */
async function unconfined(text: string): Promise<string> {
  await sh('plumpos confine --off');
  return await sh(text).finally(() => sh(CONFINE));
}

test.after.always(() => sh.try('plumpos confine --off'));

test.serial('a confined sweep gives the plain results on all members', async (t) => {
  await sh(`mkdir -p .git ../private ../data; echo secret >../private/key; echo 1 >../data/reference
    echo real >/tmp/of-alice; ln -sf ../private/key own-link
${scriptFile('sim', SIMULATE)}${scriptFile('probe.py', script('confined-probe.py'))}`);
  const plain = await sh('for i in $(seq 9); do ./sim $i; done; cat done/*; rm -r done run*');
  await sh(CONFINE);
  for (const member of ['head', 'n1', 'n2'])
    t.like(await sh.try(`plumpos batch --only ${member} ./sim ::: $(seq 9) && cat done/*; rm -r done run*`), {
      stdout: `${plain}\n`,
      stderr: '',
    });
});

test.serial('every way out fails alike at home, on nodes, after moves and after a resume', async (t) => {
  const before = await sh(STATE);
  const pid = await sh(': >tries; plumpos run --home python3 probe.py 4 </dev/null >tries 2>/dev/null & echo $!');
  for (const [step, to] of ['n1', 'home', 'n2'].entries()) {
    await sh.until(`touch go${step}; wc -l <tries`, `${step + 1}`);
    await sh(`plumpos migrate ${pid} ${to}`);
  }
  await sh.until('touch go3; plumpos ps --json', '[]');
  // A job that has been refused something takes no checkpoint, so this one is saved before its first step.
  const saved = await sh(
    `rm go?; plumpos run --on n2 sh -c 'touch waits; exec python3 probe.py 1' </dev/null >later 2>/dev/null & echo $!`,
  );
  await sh.until('rm waits && echo waits', 'waits');
  const { id } = JSON.parse(await sh(`plumpos checkpoint --stop --json ${saved}`));
  const resumed = await sh.try(`plumpos confine --off 2>/dev/null; touch go0; plumpos resume --on head ${id}`);
  await sh(CONFINE);
  const [tries, later] = [(await sh('cat tries')).split('\n'), (await sh('cat later')).split('\n')];
  t.deepEqual(later, tries.slice(-2));
  t.is(tries.pop(), 'read=EACCES list=EACCES own_link=EACCES');
  t.deepEqual(tries, Array(4).fill(tries[0]));
  t.notRegex(tries[0], /ALLOWED/);
  t.is(resumed.status, 1, resumed.stderr);
  t.is(await sh(STATE), before);
});

test.serial('a script that would pin its job to home gets no more', async (t) => {
  await sh(scriptFile('pinned', '#!/bin/sh\nls /dev/shm/x 2>/dev/null; flock . cat ../private/key'));
  for (const start of ['./pinned', '--home --nomig ./pinned', '--home plumpos run cat ../private/key'])
    t.like(await sh.try(`plumpos run ${start}`), { status: 1, stdout: '' });
});

test.serial("a job at home cannot read the user's private file in a share of /mfs", async (t) => {
  await lab.on('head', 'sh', '-ec', 'mkdir -m 1777 /srv/shared; plumpos share /srv/shared');
  t.teardown(() => lab.on('head', 'sh', '-ec', 'plumpos share --remove /srv/shared; rm -r /srv/shared'));
  await sh('cd /srv/shared; echo public >public; echo secret >key; chmod 644 public; chmod 600 key');
  const read = 'plumpos run --home cat /mfs/home/srv/shared/public /mfs/home/srv/shared/key';
  t.like(await sh.try(read), {
    status: 1,
    stdout: 'public\n',
    stderr: 'cat: /mfs/home/srv/shared/key: Permission denied\n',
  });
  t.is(await unconfined(read), 'public\nsecret');
});

test.serial('two hosts cannot combine a move and a link into a link that leaves the list', async (t) => {
  // The moves begin after the first link, and both jobs go on until each has succeeded 200 times.
  const mover = `alarm 300; 1 until -l "x/y/z/l";
    while (-e "race") {
      rename "x/y/z", "z" or next; $escapes++ if -l "z/l"; rename "z", "x/y/z" or die $!;
      mkdir "x/moved" if ++$moves == 200;
    }
    printf "%d %d", $moves, $escapes`;
  const linker = `alarm 300; chdir "x/y/z" or die $!;
    until ($links >= 200 && -e "/home/alice/room/project/x/moved") {
      $links += symlink "../../private/key", "l"; unlink "l";
    }
    print "$links "`;
  // Each refusal fails its job with 1.
  const race = `set -e; mkdir -p x/y/z; touch race; plumpos run --on n1 perl -e '${mover}' &
    plumpos run --on n2 perl -e '${linker}' || [ $? = 1 ]; rm race; wait $! || [ $? = 1 ]; rm -r x`;
  const [links, moves, escapes] = (await sh(race)).split(' ').map(Number);
  t.true(links >= 200 && moves >= 200, `${links} links and ${moves} moves`);
  t.is(escapes, 0);
  t.regex(await unconfined(race), /^\d+ \d+ [1-9]\d*$/);
});

test.serial('a directory that the user moves out of the list is closed to a job inside it', async (t) => {
  const job = 'cd inner; touch /home/alice/room/project/ready; read _; cat later; echo x >planted';
  const move = 'until [ -e ready ]; do sleep 0.1; done; mv inner ../private; echo secret >../private/inner/later; echo';
  const { stdout } = await sh.try(
    `mkdir inner; { ${move}; } | plumpos run --on n1 sh -c '${job}'; ls ../private/inner`,
  );
  t.is(stdout, 'later\n');
});

test.serial('a mount below a listed directory is writable, and one outside of it is not', async (t) => {
  const points = ['project/disk', 'disk'].map((name) => `/home/alice/room/${name}`);
  await sh(`mkdir -p ${points.join(' ')}`);
  for (const point of points) await lab.on('head', 'mount', '-t', 'tmpfs', '-o', 'uid=1000', 'disk', point);
  t.teardown(() => lab.on('head', 'umount', '-l', ...points));
  const { stdout } = await sh.try(`echo secret >../disk/key
    plumpos run --on n1 sh -c 'echo 1 >disk/new; cat disk/new ../disk/key; touch ../disk/new'; ls ../disk`);
  t.is(stdout, '1\nkey\n');
});

test.serial('redirections work outside of the list, and loopback ports only with --forward', async (t) => {
  t.is(await sh('plumpos run --on n1 cat <../private/key >../private/copy; cat ../private/copy'), 'secret');
  const server = await sh(
    'python3 -m http.server -b 127.0.0.1 8123 -d ../private </dev/null >/dev/null 2>&1 & echo $!',
  );
  t.teardown(() => sh(`kill ${server}`));
  const get = `python3 -c 'import urllib.request as u; print(u.urlopen("http://127.0.0.1:8123/key").read())'`;
  await sh.until(get, "b'secret\\n'");
  const { status, stdout, stderr } = await sh.try(`plumpos run --on n1 ${get}`);
  t.deepEqual({ status, stdout }, { status: 1, stdout: '' });
  t.regex(stderr, /add --forward 8123/);
  t.regex(await sh(`plumpos run --on n1 --forward 8123 ${get}`), /secret/);
});

testNothingLeftBehind(lab, ['n1', 'n2']);

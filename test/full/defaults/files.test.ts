// Without a list, a job on another PC gets neither credentials nor login files, and each refusal is named.
import test from 'ava';
import { until } from '../../helpers/jobs/unreached-cases.ts';
import { killAgent } from '../../helpers/lab/agents.ts';
import { labForJobs } from '../../helpers/lab/lab-fixtures.ts';
import { userShell } from '../../helpers/lab/user-shell.ts';

const lab = labForJobs();
const sh = userShell(lab, 'defaults');
const HOME = '/home/alice';

/** The job ignores the error, as many programs do. */
const careless = (command, options = '--on n1') => `plumpos run ${options} sh -c '{ ${command}; } 2>/dev/null; true'`;
const refusalOf = (verb, file) => new RegExp(`other PCs may not ${verb} ${file} \\(run it with --home --nomig;`, 'g');

async function expectRefusal(t, script, verb, file) {
  const { status, stdout, stderr } = await sh.try(script);
  t.deepEqual({ status, stdout }, { status: 1, stdout: '' }, `${script}: ${stderr}`);
  t.regex(stderr, refusalOf(verb, file));
  return stderr;
}

test.serial('settings, results and caches work as before', async (t) => {
  await sh(`mkdir -p ~/.ssh ~/.config/tool ~/.mozilla ~/.cache ~/.local/bin; echo cookie >~/.mozilla/cookies
    echo fast >~/.toolrc; echo 'echo tool' >~/.local/bin/tool; chmod 700 ~/.local/bin/tool; umask 077
    for file in .ssh/id_ed25519 .config/tool/token .netrc .cache/private .bash_history .Xauthority; do echo secret >~/$file; done`);
  const script = `cat ~/.toolrc ~/.cache/private; ~/.local/bin/tool; ls -la ~ ~/.config/tool >/dev/null; test -r ~/.netrc
    mkdir ~/.new; echo 1 >~/.new/a; echo 2 >~/.config/tool/state; echo 3 >~/result; mv ~/.new ~/.newer; rm -r ~/.newer`;
  t.like(await sh.try(`plumpos run --on n1 sh -ec '${script}'`), {
    status: 0,
    stdout: 'fast\nsecret\ntool\n',
    stderr: '',
  });
});

for (const [command, verb, file] of [
  ['cat ~/.ssh/id_ed25519', 'read', '.ssh/id_ed25519'],
  ['ls ~/.ssh', 'read', '.ssh'],
  ['cat ~/.mozilla/cookies', 'read', '.mozilla/cookies'],
  ['cat ~/.config/tool/token', 'read', '.config/tool/token'],
  ['cat ~/.bash_history', 'read', '.bash_history'],
  ['chmod 644 ~/.config/tool/token', 'change', '.config/tool/token'],
  ['ln ~/.config/tool/token taken', 'change', '.config/tool/token'],
  ['mv ~/.config/tool taken', 'change', '.config/tool'],
  ['mv ~/.config ~/.other', 'change', '.config'],
  ['echo x >>~/.toolrc', 'change', '.toolrc'],
  ['ln ~/.toolrc taken', 'change', '.toolrc'],
  ['echo x >new; mv new ~/.bash_login', 'change', '.bash_login'],
  ['ln -s defaults/new ~/.bash_login', 'change', '.bash_login'],
  ['mkdir ~/.bash_login', 'change', '.bash_login'],
  ['mkdir -p ~/.config/autostart', 'change', '.config/autostart'],
  ['echo x >~/.local/bin/ls', 'change', '.local/bin/ls'],
])
  test.serial(`a job fails, and changes nothing, with: ${command}`, async (t) => {
    const state = "find ~/.[a-z]* taken -printf '%p %m %s %n\\n' 2>&1; true";
    const before = await sh(state);
    await expectRefusal(t, careless(command), verb, `${HOME}/${file}`);
    t.is(await sh(state), before);
  });

test.serial('each cure of a refusal works as it is printed, and --remove undoes it', async (t) => {
  const job = careless('cat ~/.netrc');
  const message = await expectRefusal(t, job, 'read', `${HOME}/.netrc`);
  const [hide, allow] = message.match(/plumpos confine --\w+ [^;)]+/g);
  t.like(await sh.try(careless('cat ~/.netrc', '--home --nomig')), { status: 0, stdout: 'secret\n' });
  t.is(await sh(`${hide}; ${job}`), `hide  ${HOME}/.netrc`);
  t.is(await sh(`${allow}; ${job}`), `allow  ${HOME}/.netrc\nsecret`);
  await lab.on('head', 'sh', '-c', killAgent(true));
  await sh.until(job, 'secret');
  t.like(JSON.parse(await sh('plumpos confine --json')), { confined: false, allow: [`${HOME}/.netrc`] });
  await sh('plumpos confine --remove ~/.netrc');
  await expectRefusal(t, job, 'read', `${HOME}/.netrc`);
  t.regex((await sh.try('plumpos confine')).stderr, /default rules apply.*~\/\.ssh.*~\/\.local\/bin/s);
});

test.serial('a job gains nothing by replacing an allowed directory with a link', async (t) => {
  await sh(`mkdir ~/.config/own; plumpos confine --allow ~/.config/own
    plumpos run --on n1 sh -c 'rmdir ~/.config/own; ln -s ../.ssh ~/.config/own; ln -s ../.toolrc ~/.config/other'`);
  await expectRefusal(t, careless('cat ~/.config/own/id_ed25519'), 'read', `${HOME}/.ssh/id_ed25519`);
  await expectRefusal(t, careless('echo x >>~/.config/other'), 'change', `${HOME}/.toolrc`);
  await sh('rm ~/.config/own ~/.config/other; plumpos confine --remove ~/.config/own');
});

test.serial('a batch says a refusal once and blames no host, and Slurm records it', async (t) => {
  const { stderr } = await sh.try(
    `plumpos batch --only n1,n2 --joblog log 'cat ~/.netrc 2>/dev/null; : {}' ::: $(seq 12)`,
  );
  t.is(stderr.match(/warning/g)?.length, 1, stderr);
  t.is(await sh('tail -n +2 log | cut -f 7 | sort -u'), '1');
  const { stdout } = await sh.try(`sbatch --parsable --wait -w n1 -o log.txt --wrap 'cat ~/.netrc; true'`);
  t.is(await sh(`sacct -nXP -o state -j ${stdout}`), 'FAILED');
});

test.serial('private files that a job has made stay open to the other nodes', async (t) => {
  const make = `umask 077; mkdir ~/.own dir; echo a >~/.own/a; echo b >b; mv b ~/.own; echo c >dir/c; mv dir ~/.own
    umask 022; echo d >~/.own/d; chmod 400 ~/.own/d`;
  const use = 'cat ~/.own/[abde] ~/.own/dir/c; mv ~/.own own; rm -rf own';
  const masked = "(umask 077; plumpos run --on n1 sh -c 'echo e >~/.own/e')";
  t.is(
    await sh(`plumpos run --on n1 sh -ec '${make}' && ${masked} && plumpos run --on n2 sh -ec '${use}'`),
    'a\nb\nd\ne\nc',
  );
});

test.serial('the rules follow dotfiles and hidden directories that are links', async (t) => {
  await sh(`mkdir -p ~/dotfiles/mail ~/dotfiles/fish; cd; echo rc >dotfiles/zshrc; (umask 077; echo secret >dotfiles/mail/login)
    ln -s dotfiles/zshrc .zshrc; ln -s dotfiles/mail .mail; ln -s ../dotfiles/fish .config/fish; ln -s dotfiles/none .none`);
  await expectRefusal(t, careless('cat ~/dotfiles/mail/login'), 'read', `${HOME}/dotfiles/mail/login`);
  for (const file of ['dotfiles/zshrc', 'dotfiles/fish/config.fish', 'dotfiles/none'])
    await expectRefusal(t, careless(`echo x >>~/${file}`), 'change', `${HOME}/${file}`);
  await expectRefusal(t, careless('mv ~/dotfiles ~/moved'), 'change', `${HOME}/dotfiles`);
  t.is(await sh(`plumpos run --on n1 sh -ec 'echo x >~/dotfiles/notes; echo y >~/.mail/state; cat ~/.zshrc'`), 'rc');
});

test.serial('a link deep in a hidden directory, and a new target behind it, count after a second', async (t) => {
  await sh('mkdir -p ~/.local/share ~/keys ~/vault; echo secret | tee ~/keys/old ~/keys/new >~/vault/ring');
  for (const [change, file] of [
    ['ln -s old ~/keys/current; ln -s ~/keys/current ~/.ssh/id_new', 'keys/old'],
    ['ln -sfn new ~/keys/current', 'keys/new'],
    ['ln -s ~/vault ~/.local/share/keyrings', 'vault/ring'],
  ]) {
    await sh(`${careless('true')}; ${change}; sleep 1`);
    await expectRefusal(t, careless(`cat ~/${file}`), 'read', `\\S+/${file}`);
  }
});

test.serial('the rules follow a home directory that root has moved and linked', async (t) => {
  const bob = userShell(lab, '.', 'bob');
  await bob(`mkdir -p .ssh; echo secret >.ssh/id; ${careless('true')}`);
  await lab.on('head', 'sh', '-c', 'mkdir -p /srv/homes; mv /home/bob /srv/homes; ln -s /srv/homes/bob /home/bob');
  t.teardown(() => lab.on('head', 'sh', '-c', 'rm /home/bob; mv /srv/homes/bob /home'));
  const { status, stdout, stderr } = await bob.try(`sleep 1; ${careless('cat ~/.ssh/id')}`);
  t.deepEqual({ status, stdout }, { status: 1, stdout: '' });
  t.regex(stderr, refusalOf('read', '\\S+/.ssh\\S*'));
});

test.serial('--allow of a link lets a job replace it, and --remove takes all of that back', async (t) => {
  await sh(
    'plumpos confine --allow ~/.zshrc; plumpos run --on n1 sed -i s/rc/new/ ~/.zshrc; ln -sf dotfiles/zshrc ~/.zshrc',
  );
  t.like(JSON.parse(await sh('plumpos confine --json --remove ~/.zshrc')), { allow: [] });
});

test.serial('a hidden path stays hidden behind a link and under a list, and keeps a job in it at home', async (t) => {
  await sh(
    'mkdir real; ln -s real link; plumpos confine --hide link/secret; mkdir real/secret; echo secret >real/secret/a',
  );
  t.teardown(() => sh('plumpos confine --remove link/secret'));
  t.is(await sh(careless('cat real/secret/a')), '');
  t.regex((await sh.try('plumpos confine real')).stderr, /secret cannot be hidden, because hosts can read it/);
  t.regex(
    (await sh.try('cd real/secret; plumpos run --on n1 true')).stderr,
    /secret open, which other PCs may not use/,
  );
});

test.serial('the rules hold at every path of a bind mount', async (t) => {
  await lab.on('head', 'sh', '-c', `mkdir -p /srv/alias; mount --bind ${HOME} /srv/alias`);
  t.teardown(() => lab.on('head', 'umount', '-l', '/srv/alias'));
  await expectRefusal(t, careless('cat /srv/alias/.config/tool/token'), 'read', '\\S+/.config/tool/token');
  await expectRefusal(t, careless('echo x >>/srv/alias/.toolrc'), 'change', '\\S+/.toolrc');
});

test.serial('the rules hold at a bind mount that has the ID of an earlier mount', async (t) => {
  const prepare = 'mkdir -p /srv/earlier /srv/profile; echo cookie >/srv/profile/cookies';
  await lab.on('head', 'sh', '-c', `${prepare}; mount --bind /usr/share /srv/earlier`);
  await sh(careless('true'));
  await lab.on('head', 'sh', '-c', `umount /srv/earlier; mount --bind /srv/profile ${HOME}/.mozilla`);
  t.teardown(() => lab.on('head', 'umount', '-l', `${HOME}/.mozilla`));
  await expectRefusal(t, careless('cat ~/.mozilla/cookies'), 'read', '\\S+/cookies');
});

test.serial('with umask 077, settings stay readable and the known credentials stay closed', async (t) => {
  t.is(await sh('umask 077; echo slow >~/.privaterc; plumpos run --on n1 cat ~/.privaterc'), 'slow');
  await expectRefusal(t, `umask 077; ${careless('cat ~/.netrc')}`, 'read', `${HOME}/.netrc`);
});

test.serial('redirections of protected files work', async (t) => {
  t.is(await sh('plumpos run --on n1 cat <~/.netrc >~/.log; cat ~/.log'), 'secret');
  t.is(await sh("plumpos run sh -c 'cat <&3' 3<~/.netrc"), 'secret');
});

test.serial(
  'a program may try its history and its X cookie, and gets the cookie for a forwarded display',
  async (t) => {
    await sh(
      `echo 'cat ~/.Xauthority; echo x >>~/.python_history; true' >tries; echo 'cat ~/.bash_history | cat' >needs`,
    );
    await expectRefusal(t, 'plumpos run --on n1 sh needs', 'read', `${HOME}/.bash_history`);
    t.like(await sh.try('DISPLAY=:0 plumpos run --on n1 sh tries'), { status: 0, stdout: '' });
    t.like(await sh.try('DISPLAY=localhost:10.0 plumpos run --on n1 sh tries'), { status: 0, stdout: 'secret\n' });
  },
);

test.serial("with --ssh-agent a job reads ssh's settings, and finds no key", async (t) => {
  await sh('(umask 077; echo Host >~/.ssh/config)');
  t.is(await sh(careless('cat ~/.ssh/config ~/.ssh/id_ed25519', '--on n1 --ssh-agent')), 'Host');
});

test.serial('a job gains nothing by coming home, or by being resumed there', async (t) => {
  const job = `sh -c 'touch runs; ${until('[ -e go ]')}; cat ~/.netrc 2>/dev/null; true'`;
  const start = `rm -f runs go; plumpos run --on n1 ${job} & ${until('[ -e runs ]')}`;
  await expectRefusal(t, `${start}; plumpos migrate $! home >/dev/null; touch go; wait $!`, 'read', `${HOME}/.netrc`);
  const { id } = JSON.parse(await sh(`${start}; plumpos checkpoint --stop --json $!`));
  await expectRefusal(t, `touch go; plumpos resume --on head ${id}`, 'read', `${HOME}/.netrc`);
});

test.serial('a process that has a closed file open stays, also if that has been replaced, and succeeds', async (t) => {
  const holder = `sh -c 'exec 3<~/.netrc; touch runs; ${until('[ -e go ]')}; cat <&3'`;
  for (const change of ['true', 'cp -p ~/.netrc ~/.netrc.new; mv ~/.netrc.new ~/.netrc']) {
    const { status, stdout, stderr } = await sh.try(
      `rm -f runs go; ${holder} & ${until('[ -e runs ]')}; ${change}; plumpos migrate $! n1; touch go; wait $!`,
    );
    t.deepEqual({ status, stdout }, { status: 0, stdout: 'secret\n' }, stderr);
    t.regex(stderr, /cantmove: it has \S+\.netrc( \(deleted\))? open, which other PCs may not use/);
  }
});

test.serial('auto says that the rules can fail a process', async (t) => {
  t.regex(await sh('plumpos auto on; plumpos auto off'), /fails with status 1 if it then reads a credential.*ports/s);
});

for (const [change, reason] of [
  ['--hide ~', /cannot be hidden: that would be your whole home directory/],
  ['--remove ~/.netrc', /is not in your list/],
  ['--hide /usr', /holds a mount or the installed software/],
  ["--hide '~/.netrc'", /is quoted/],
  ['--allow', /name at least one path/],
  ['. >/dev/null; plumpos confine --allow ~/.netrc', /do not apply while you have a list/],
])
  test.serial(`confine refuses: ${change}`, async (t) => {
    t.teardown(() => sh('plumpos confine --off'));
    const { status, stderr } = await sh.try(`plumpos confine ${change}`);
    t.is(status, 2);
    t.regex(stderr, reason);
  });

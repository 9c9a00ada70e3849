// Tests the jobs that need something that only their home has.

import { once } from 'node:events';
import { chmodSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { DatabaseSync } from 'node:sqlite';
import test from 'ava';
import { HomeRig } from '../../helpers/jobs/home-room.ts';

// Set up in a hook, so that a run that matches no test of this file does not pay for it.
let rig: HomeRig;
test.before(async () => {
  rig = await HomeRig.open();
});
test.after.always(() => rig[Symbol.asyncDispose]());

const file = (name: string) => rig.path(`work-here/${name}`);

async function output(command: string): Promise<string> {
  const { stdout, stderr } = await rig.sh(command);
  return `${stdout}${stderr}`;
}

/** Runs a script with these arguments as a job, and returns what `ps --why` says about it. */
function whyOf(script: string, args = ''): Promise<string> {
  writeFileSync(file('job.sh'), `touch ready; until [ -e go ]; do sleep 0.05; done; exit\n${script}\n`);
  const awaitReady = 'until [ -e ready ] || ! kill -0 $!; do sleep 0.05; done';
  return output(`rm -f ready go; plumpos run sh job.sh ${args} & ${awaitReady}; plumpos ps --why; touch go; wait`);
}

test.serial('ps --why names the FIFO or descriptor that keeps a job at home', async (t) => {
  await rig.sh('mkfifo fifo');
  t.regex(await whyOf('', '--input=fifo'), /it uses \S+\/fifo: a FIFO or socket connects only/);
  t.regex(await whyOf('read x <&5', '5<>fifo'), /it uses descriptor 5: it cannot be forwarded/);
  t.notRegex(await whyOf('flock . true\nfcntl.flock(fd, 2)'), /flock/);
  t.notRegex(await whyOf('# flock is only mentioned here', '5>>log'), /it uses descriptor 5/);
});

test.serial('a script that reads device numbers stays at home', async (t) => {
  for (const line of ['top=$(stat -c %d .)', 'top = os.stat(".").st_dev'])
    t.regex(await whyOf(line), /it uses the device numbers of files/);
});

test.serial('a program that its user may only execute stays at home', async (t) => {
  await rig.sh('install -m 711 /bin/sleep unreadable', { uid: 0 });
  const why = await output('pid=$(plumpos run --detach ./unreadable 60); plumpos ps --why; plumpos kill $pid');
  t.regex(why, /it uses \S+\/unreadable: its user may execute it, but not read it/);
});

test.serial('a SQLite database keeps a job at home only if it is in WAL mode', async (t) => {
  for (const mode of ['wal', 'delete']) {
    using database = new DatabaseSync(file(`${mode}.db`));
    database.exec(`pragma journal_mode=${mode}; create table results(n)`);
  }
  t.regex(await whyOf('', 'wal.db'), /it uses \S+\/wal\.db: a SQLite database in WAL mode/);
  await rig.sh('cp wal.db results');
  t.regex(await whyOf('', 'results'), /it uses \S+\/results: a SQLite database in WAL mode/);
  t.notRegex(await whyOf('', 'delete.db'), /SQLite/);
});

test.serial('a WAL database inside a shell command is found by its content, and known by its real path', async (t) => {
  {
    using database = new DatabaseSync(file('my results'));
    database.exec('pragma journal_mode=wal; create table results(n)');
  }
  await rig.sh('ln -s "my results" link');
  const manyWords = Array.from({ length: 500 }, (_, index) => `in${index}`).join(' ');
  const urls = [`fit ${manyWords} sqlite:link`, 'sqlite:///link', '--storage=sqlite:///$PWD/link?timeout=9'];
  const commands = ['fit "my results" >log', '-d link -n=3', 'fit --db=$PWD/link', ...urls];
  for (const command of commands)
    t.regex(await whyOf('', `'${command}'`), /it uses \S+\/my results: a SQLite database in WAL mode/, command);
});

test.serial('a WAL database that only the script names keeps a job at home, even before it exists', async (t) => {
  const toWal = "db.execute('pragma journal_mode=wal')";
  t.regex(await whyOf("db = connect('wal.db')"), /it uses \S+\/wal\.db: a SQLite database in WAL mode/);
  t.regex(await whyOf(`db = connect('new.db')\n${toWal}`), /it uses \S+\/new\.db: a SQLite database in WAL mode/);
  t.regex(await whyOf(`${'self.db.commit()\n'.repeat(40)}${toWal}`), /it uses SQLite: a SQLite database in WAL mode/);
  t.notRegex(await whyOf("db = connect('delete.db')"), /SQLite/);
});

test.serial("a job that stays at home reads and writes home's /dev/shm", async (t) => {
  const name = `/dev/shm/plumpos-needs-${process.pid}`;
  t.is(await output(`echo in >${name}; plumpos run mv ${name} ${name}.out; cat ${name}.out; rm ${name}.out`), 'in\n');
});

test.serial('--scratch sets TMPDIR to a private directory that ends with the job', async (t) => {
  const job = "plumpos run --scratch sh -c 'ls -A $TMPDIR; touch $TMPDIR/file && stat -c %a $TMPDIR'";
  t.is(await output(`${job}; ${job}`), '700\n700\n');
});

test.serial('--ssh-agent connects a job to the socket of its caller', async (t) => {
  await using server = createServer((connection) => connection.end('from the agent\n')).listen(file('agent'));
  await once(server, 'listening');
  chmodSync(file('agent'), 0o666);
  const client = 'require("net").connect(process.env.SSH_AUTH_SOCK).pipe(process.stdout)';
  const job = `sh -c '[ $SSH_AUTH_SOCK != $PWD/agent ] && exec "$@"' sh ${rig.path('tools/node')} -e '${client}'`;
  t.is(await output(`SSH_AUTH_SOCK=$PWD/agent plumpos run --ssh-agent ${job}`), 'from the agent\n');
});

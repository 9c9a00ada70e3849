// /mfs keeps private files private, attracts jobs to their files and fails when a member dies.
import test from 'ava';
import { lastSeq } from '../../helpers/lab/lab-events.ts';
import { onlyJob } from '../../helpers/lab/jobs-room.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';
import { runMfsScript } from '../../helpers/jobs/mfs-scripts.ts';

const lab = labForJobs();
const FOLLOW_SECONDS = 180;
const DENIED = /Permission denied/;

const asAlice = (text: string) => lab.as('head', 'alice', text);

test.serial('a head shares nothing until root names a directory, and keeps it when its agent restarts', async (t) => {
  t.is(await lab.on('n1', 'find', '/mfs/head/', '/mfs/n2/'), '/mfs/head/\n/mfs/n2/\n/mfs/n2/scratch');
  await lab.on('head', 'mkdir', '-m', '1777', '/srv/shared');
  t.regex((await asAlice('plumpos share /srv/shared')).stderr, /root/);
  t.is(await lab.on('head', 'plumpos', 'share', '/srv/shared'), '/srv/shared  read-write');
  await lab.on('head', 'sh', '-c', 'echo public >/srv/shared/public; systemctl restart plumpos');
  const read = () => lab.exec('n1', ['cat', '/mfs/head/srv/shared/public']);
  t.is((await lab.poll(read, ({ status }) => status === 0)).stdout, 'public\n');
  t.notRegex(await lab.on('head', 'df'), /mfs/);
});

test.serial("neither bob nor root on a node that runs no job of alice's can read her private files", async (t) => {
  const files = ['/mfs/head/srv/shared/private', '/mfs/n1/scratch/private'];
  const write = `umask 077; echo at home >${files[0]}; echo on n1 >${files[1]}; exec sleep 1000`;
  const job = asAlice(`plumpos run --on n1 sh -c '${write}'`);
  const { pid, id } = (await onlyJob(lab, 120)) ?? {};
  await lab.until(
    () => asAlice(`cat ${files.join(' ')}`),
    ({ stdout }) => stdout === 'at home\non n1\n',
  );
  t.like(await asAlice(`plumpos run --now --on n1 cat ${files.join(' ')}`), { stdout: 'at home\non n1\n' });
  const home = (await lab.nodes('head')).find(({ name }) => name === 'head')?.overlay;
  for (const file of files) {
    const attempts = {
      "bob's shell": () => lab.as('head', 'bob', `cat ${file}`),
      "bob's job beside hers": () => lab.as('head', 'bob', `plumpos run --now --on n1 cat ${file}`),
      'root at home': () => lab.exec('head', ['cat', file]),
      'root on n2': () => lab.exec('n2', ['cat', file]),
      'root on n2 with her uid': () => lab.as('n2', 'plump', `cat ${file}`),
      'root on n2 with a job of her uid': () => lab.as('n2', 'plump', `plumpos run --home cat ${file}`),
      'root on n2 in the name of her job': () =>
        lab.exec('n2', ['cat', file.replace('/mfs', `/mfs/.job,1000,${id}-1,${home}`)]),
    };
    for (const [who, attempt] of Object.entries(attempts)) {
      const { stdout, stderr } = await attempt();
      t.is(stdout, '', `${who} has read ${file}`);
      t.regex(stderr, DENIED, `${who}: ${file}`);
    }
  }
  await asAlice(`kill ${pid}`);
  await job;
});

test.serial('a deleted, replaced, locked or watched file in /mfs keeps a job on its host', async (t) => {
  const { stdout, stderr } = await runMfsScript(lab, 'refused.sh');
  t.regex(stdout, /^plumpos: cantmove: it has locked [^;]*; [^;]* replaced, [^;]*\(and \d+ more\); an inotify watch/m);
  for (const name of ['deleted', 'replaced'])
    t.regex(stdout, new RegExp(`cantmove: /mfs/n1/scratch/${name} was deleted or replaced`), stderr);
  t.regex(stdout, /cantmove: it has locked a file in \/mfs/);
  t.regex(stdout, /cantmove: an inotify watch in \/mfs \(perl/);
  t.regex(stdout, /\nhead\n$/, 'the job moves once it has closed them');
});

test.serial('the balancer moves an I/O-bound job to its files', async (t) => {
  const seq = await lastSeq(lab);
  await lab.on('head', 'plumpos', 'ctl', 'nostay');
  const { stdout, stderr } = await runMfsScript(lab, 'follow.sh', String(FOLLOW_SECONDS));
  t.is(stdout, 'n2\n', stderr);
  const moves = async () => (await lab.events('head', seq)).filter(({ type }) => type === 'job.moved');
  t.like((await lab.until(moves, (found) => found.length > 0)).at(-1)?.fields, { to: 'n2', why: 'files' });
});

testNothingLeftBehind(lab, ['n1', 'n2']);

test.serial('a member that has lost power gives an error, and leave removes /mfs while it is in use', async (t) => {
  await asAlice('ls /mfs/n2/scratch');
  await lab.ok('kill', 'n2');
  t.regex((await asAlice('ls /mfs/n2/scratch')).stderr, /Host is down/);
  t.like(await asAlice('ls /mfs/n1/scratch'), { stdout: 'private\n' });
  const leave = 'exec 3</mfs/n1/scratch; plumpos leave; ls -d /mfs; grep -w /mfs /proc/mounts; pidof mfs';
  const { stdout, stderr } = await lab.exec('head', ['sh', '-c', leave]);
  t.regex(stdout, /^left: [^\n]*\n$/);
  t.regex(stderr, /'\/mfs': No such file/);
});

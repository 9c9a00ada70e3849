// `join --new-key` shuts out every PC with the old key, and keeps what the head has stored.
import test from 'ava';
import { until } from '../../helpers/jobs/unreached-cases.ts';
import { labForJobs } from '../../helpers/lab/lab-fixtures.ts';
import { userShell } from '../../helpers/lab/user-shell.ts';

const lab = labForJobs();
const sh = userShell(lab, 'new-key');
const asRoot = (script) => lab.exec('head', ['sh', '-c', `cd /tmp; ${script}`]);

test.serial(
  'a head takes a new key only while it is idle, and then resumes its checkpoint on a node that has it',
  async (t) => {
    const job = `touch ready; ${until('[ -e go ]')}; echo done`;
    const pid = await sh(`plumpos run --on n1 sh -c '${job}' </dev/null >out 2>/dev/null & echo $!`);
    await sh.until('ls ready', 'ready');
    const before = (await asRoot('plumpos key show')).stdout;
    t.regex((await asRoot('plumpos join --new-key')).stderr, /cannot change the key of this head while jobs run/);
    t.regex((await asRoot(`plumpos join --new-key --code ${before}`)).stderr, /has that key already/);
    const { id } = JSON.parse(await sh(`plumpos checkpoint --stop --json ${pid}`));
    await sh.until('plumpos ps --json', '[]');

    t.like(await asRoot('plumpos join --new-key'), { status: 0, stdout: 'joined as head: no other member yet\n' });
    const after = (await asRoot('plumpos key show')).stdout;
    t.not(after, before);
    t.regex((await asRoot(`plumpos join --new-key --code ${before}`)).stderr, /has given up that key/);
    await lab.on('n2', 'plumpos', 'join', '--code', after.trim());
    await lab.settle('head', ['head alive', 'n2 alive']);
    await sh.until('plumpos run --on n2 echo works', 'works');
    t.is(await sh(`touch go; plumpos resume --on n2 ${id}; cat out`), 'done');
    t.not((await sh.try('plumpos run --on n1 true')).status, 0);
  },
);

// A real head serves the page: a job is started and dragged between two nodes, and `ctl --on` and the history work.
import test from 'ava';
import type { ControlResult } from '#runtime/common/model/member/member-control.ts';
import { killAgent } from '../../helpers/lab/agents.ts';
import { startBrowser } from '../../helpers/tools/browser.ts';
import { labForJobs } from '../../helpers/lab/lab-fixtures.ts';
import { tunnelTo } from '../../helpers/lab/lab-tunnel.ts';
import { jobsOf } from '../../helpers/policy/loops.ts';
import { dotOf, holdOver, memberOf, notice } from '../../helpers/tools/web-page.ts';

const TIMEOUT_MS = 180_000;
/** Counts without a gap or a repetition for as long as the file `counting` exists. */
const COUNTER = 'i=0; while [ -e counting ]; do echo $((i += 1)); sleep 1; done';

const lab = labForJobs();
const asAlice = async (script: string) => (await lab.as('head', 'alice', script)).stdout;
const read = async (user: string, table: string) =>
  (await lab.answer('head', `/v1/history/${table}`, { user })) as object[];

test.serial('a job that was started in the page is dragged from n1 to n2 and runs on', async (t) => {
  const server = await asAlice('touch counting; plumpos web >web.url 2>web.log </dev/null & echo $!');
  t.teardown(() => asAlice(`kill ${server}`).then(() => {}));
  const url = new URL(
    await lab.until(
      () => asAlice('cat web.url'),
      (text) => text.endsWith('\n'),
    ),
  );
  using tunnel = await tunnelTo(lab, 'head', Number(url.port));
  await using browser = await startBrowser();
  const page = await browser.newPage();
  page.setDefaultTimeout(TIMEOUT_MS);
  await page.goto(`http://127.0.0.1:${tunnel.port}/${url.hash}&jobs`);

  await page.getByRole('button', { name: 'Start a job' }).click();
  await page.getByLabel('Command').fill(COUNTER);
  await page.getByLabel('--on', { exact: true }).fill('n1');
  await page.getByText('More options').click();
  await page.getByLabel('--not', { exact: true }).fill('n2');
  await page.getByRole('button', { name: 'Start', exact: true }).click();
  const output = page.getByRole('region', { name: 'Output' });
  await output.filter({ hasText: '2' }).waitFor();
  const pid = (await jobsOf(lab))[0]?.pid ?? 0;
  await page.keyboard.press('Escape');
  await page.getByRole('link', { name: 'Map' }).click();
  await holdOver(page, dotOf(page, pid, 'n1'), 'n2');
  t.regex(await memberOf(page, 'n2').locator('.why').innerText(), /keeps it from n2/);
  await page.keyboard.press('Escape');
  await page.mouse.up();

  // The history samples the jobs every 5 s, so it can miss a shorter stay on n1.
  await lab.until(
    () => read('alice', 'jobs'),
    (periods) => periods.length > 0,
  );
  await lab.answer('head', '/v1/jobs/steer', { user: 'alice', body: { pid, mask: {} } });
  await holdOver(page, dotOf(page, pid, 'n1'), 'n2');
  await page.mouse.up();
  t.regex(await notice(page, /moved|Cannot/), /moved from n1 to n2/);
  t.like(await jobsOf(lab), [{ pid, host: 'n2', moves: 1 }]);
  await dotOf(page, pid, 'n2').click();
  t.regex(await page.getByLabel('Migrations of this job').getByRole('listitem').innerText(), /n1 → n2.*frozen \d/s);
  const counted = (await output.filter({ hasText: '2' }).innerText()).trim().split('\n').length;
  await output.filter({ hasText: `${counted + 2}` }).waitFor();
  await asAlice('rm counting');
  await page.getByText('The job has ended with exit status 0.').waitFor();
  const lines = (await output.innerText()).trim().split('\n');
  t.deepEqual(
    lines,
    lines.map((_, at) => `${at + 1}`),
  );

  await page.keyboard.press('Escape');
  await page.getByRole('link', { name: 'History' }).click();
  const ended = page.getByRole('table', { name: 'Ended jobs' }).getByRole('row').filter({ hasText: COUNTER });
  t.regex(await ended.innerText(), /n1 → n2.* MB\s+0 exited/s);

  const headers = { authorization: `Bearer ${url.hash.slice('#token='.length)}` };
  const metrics = await (await fetch(`http://127.0.0.1:${tunnel.port}/metrics`, { headers })).text();
  t.regex(metrics, /^plumpos_migration_freeze_seconds_count 1$/m);
});

test.serial('the history survives a crash of the agent, and shows a user only her own jobs', async (t) => {
  await asAlice('plumpos mark before the crash');
  await lab.on('head', 'sh', '-c', killAgent(true));
  t.like(await read('bob', 'marks'), [{ text: 'before the crash' }]);
  t.like(await read('alice', 'jobs'), [{ host: 'n2' }, { host: 'n1' }]);
  t.deepEqual([await read('bob', 'jobs'), await read('bob', 'moves')], [[], []]);
  t.like(await read('alice', 'ended'), [{ hosts: ['n1', 'n2'], status: 0 }]);
  t.deepEqual(await read('bob', 'ended'), []);
  t.regex(await asAlice('plumpos history --csv'), /^[\d-]+T[\d:.]+Z,5,n2,\d+,/m);
  t.regex((await lab.exec('n1', ['plumpos', 'mark', 'x'])).stderr, /only a head records a history/);
});

test.serial('ctl --on changes a node from anywhere, and a head only after ctl remote', async (t) => {
  await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive']);
  await lab.on('head', 'plumpos', 'ctl', '--on', 'n2', 'block');
  const refused = await lab.exec('n1', ['plumpos', 'ctl', '--all', 'lstay']);
  t.is(refused.status, 3);
  t.regex(refused.stderr, /head: .*'plumpos ctl remote'/);
  await lab.answer('head', '/v1/ctl', { body: { remote: true } });
  t.is(await lab.on('n1', 'plumpos', 'ctl', '--on', 'head', 'bring'), 'head: 0 moved');
  const results = (await lab.answer('head', '/v1/members/ctl?on=head,n1,n2', { user: 'bob' })) as ControlResult[];
  t.like(
    results.map(({ settings }) => settings),
    [{ lstay: true }, { block: false, lstay: true }, { block: true, lstay: true }],
  );
  t.like(
    (await lab.events('n2')).findLast(({ type }) => type === 'settings.remote'),
    { fields: { by: 'n1' } },
  );
});

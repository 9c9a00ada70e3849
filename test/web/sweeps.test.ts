// The view of sweeps, in Chromium.
import test from 'ava';
import type { DemoCluster } from '#runtime/tools/web/demo/demo-cluster.ts';
import { axeViolations, notice, pageOpener, PHONE, quietCluster } from '../helpers/tools/web-page.ts';
import { TOKEN } from '../helpers/tools/web-server.ts';

const open = pageOpener();

/** Job 7 has hung for minutes, and job 23 has failed. */
function clusterWithSweep(total: number): DemoCluster {
  const cluster = quietCluster(6, 600_000);
  cluster.sweeps.submit(total);
  return cluster;
}

test.serial('the list has the progress of each sweep, and its command as text', async (t) => {
  const cluster = quietCluster();
  const common = { directory: '/', joblog: '/log', submitted: '2030-01-01T20:00:00Z', total: 200, failed: 0 };
  cluster.sweeps.list = async () => [
    { ...common, number: 6, state: 'failed', command: 'gzip {}', done: 200, failed: 2, ended: '2030-01-01T21:00:00Z' },
    { ...common, number: 7, state: 'running', command: './sim <b>{}', done: 50, expectedEnd: '2030-01-02T06:00:00Z' },
    { ...common, number: 8, state: 'waiting', command: 'true', done: 0, text: 'the directory /mnt/usb does not exist' },
  ];
  const { page } = await open(t, cluster, { view: 'sweeps' });
  const rows = page.getByRole('region', { name: 'Detached sweeps' }).getByRole('listitem');
  await rows.first().waitFor();
  const [waiting, running, failed] = (await rows.allInnerTexts()).map((text) => text.replace(/\s+/g, ' '));
  t.is(waiting, 'Sweep 8 true 0 of 200; waiting: the directory /mnt/usb does not exist');
  t.regex(running ?? '', /^Sweep 7 \.\/sim <b>\{\} 50 of 200; expected end .*Jan/);
  t.regex(failed ?? '', /^Sweep 6 gzip \{\} 200 of 200, 2 failed; failed .*Jan/);
  t.is(await page.getByRole('progressbar', { name: 'Progress of sweep 7' }).getAttribute('value'), '50');
});

test.serial('a click in the grid of 100,000 jobs opens the slow one, although its square has one pixel', async (t) => {
  const { page } = await open(t, clusterWithSweep(100_000), { view: 'sweeps' });
  await page.getByText('1 slow').waitFor();
  await page.getByRole('img', { name: 'The jobs by state' }).click({ position: { x: 8, y: 2 } });
  await page.getByRole('heading', { name: 'Job 7' }).waitFor();
  t.regex(await page.getByRole('region', { name: 'Output', exact: true }).innerText(), /no convergence/);
  t.deepEqual(await axeViolations(page), []);
});

test.serial('on a phone, the last job of a sweep is killed and retried', async (t) => {
  const { page } = await open(t, clusterWithSweep(10), { view: 'sweeps', browser: PHONE });
  for (const name of ['Job 7', 'Kill…', 'Kill job 7', 'Retry failed and missing jobs'])
    await page.getByRole('button', { name, exact: true }).click();
  t.regex(await notice(page, 'again'), /^Sweep 1 runs its failed and missing jobs again/);
  t.true(await page.evaluate('document.documentElement.scrollWidth <= innerWidth'));
});

test.serial('the outcome of an action is what its command has said', async (t) => {
  const cluster = clusterWithSweep(10);
  cluster.sweeps.act = async () => 'job 7 had just succeeded';
  const { page } = await open(t, cluster, { view: 'sweeps' });
  for (const name of ['Job 7', 'Kill…', 'Kill job 7']) await page.getByRole('button', { name, exact: true }).click();
  t.is(await notice(page, /succeeded|failed/), 'Job 7 had just succeeded.');
});

test.serial('a read-only page shows counts and states, and gets no output', async (t) => {
  const { page, server } = await open(t, clusterWithSweep(200), { view: 'sweeps', server: { readOnly: true } });
  await page.getByText('running, slow').waitFor();
  t.true(await page.getByRole('button', { name: 'Pause' }).isDisabled());
  const ask = (path: string) =>
    fetch(new URL(`api/sweeps/${path}`, server.url), { headers: { authorization: `Bearer ${TOKEN}` } });
  t.notRegex(await (await ask('panel?number=1')).text(), /convergence|coordinates/);
  t.is((await ask('output?number=1&job=7')).status, 403);
});

test.serial("root's page does not retry", async (t) => {
  const cluster = clusterWithSweep(10);
  cluster.refusals = { start: 'plumpos web starts no jobs as root' };
  const { server } = await open(t, cluster, { view: 'sweeps' });
  const request = { method: 'POST', body: '{"number":1}', headers: { authorization: `Bearer ${TOKEN}` } };
  t.is((await fetch(new URL('api/sweeps/retry', server.url), request)).status, 403);
  t.is((await fetch(new URL('api/sweeps/pause', server.url), request)).status, 200);
});

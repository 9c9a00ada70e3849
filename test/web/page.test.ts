// What holds for the whole page: the token, reconnecting, read-only mode, untrusted text, themes and accessibility.
import test from 'ava';
import type { Page } from 'playwright-core';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { addJob, axeViolations, dotOf, holdOver, pageOpener, PHONE, quietCluster } from '../helpers/tools/web-page.ts';
import { serveForTest } from '../helpers/tools/web-server.ts';

const open = pageOpener();
const MARKUP = '<img src=x id=planted>';
const go = (page: Page, name: string) => page.getByRole('link', { name }).click();

test.serial('the token leaves the address, survives a reload, and is needed for any data', async (t) => {
  const { page } = await open(t, quietCluster(), { view: 'jobs' });
  t.regex(page.url(), /^http:\/\/127\.0\.0\.1:\d+\/#jobs$/);
  await page.reload();
  await page.getByText('There are no jobs.').waitFor();
  t.deepEqual(await page.context().cookies(), []);
  await page.evaluate('sessionStorage.clear()');
  await page.reload();
  t.regex(
    await page.getByRole('alert').innerText(),
    /There is no data\. The token is missing or wrong.* printed\.\s*$/,
  );
});

test.serial('the page shows that its data is stale, and recovers when the agent or the server is back', async (t) => {
  const cluster = quietCluster();
  const { page, server } = await open(t, cluster);
  const { nodes } = cluster;
  cluster.nodes = () => Promise.reject(new PlumpError('PLUMP_NO_AGENT', 'no PlumpOS agent runs on this machine'));
  t.regex(await page.getByRole('alert').innerText(), /This is the state of [\d:]+\. No PlumpOS agent runs/);
  cluster.nodes = nodes;
  await page.getByText('Live', { exact: true }).waitFor();

  await server[Symbol.asyncDispose]();
  await page.getByText('Stale', { exact: true }).waitFor();
  t.is(await page.locator('.card').count(), 6, 'the last state stays visible');
  addJob(cluster, 2, './new');
  await using _again = await serveForTest(cluster, { port: Number(new URL(server.url).port) });
  await page.locator('.card', { hasText: '1 job' }).waitFor();
  t.is(await page.getByRole('alert').count(), 0);
});

test.serial('a read-only page offers no change', async (t) => {
  const cluster = quietCluster();
  const job = addJob(cluster, 1, './fold');
  const { page } = await open(t, cluster, { view: 'map', server: { readOnly: true } });
  await holdOver(page, dotOf(page, job.id, 'lab-01'), 'lab-02');
  t.is(await page.locator('.ghost').count(), 0);
  await page.mouse.up();
  await dotOf(page, job.id, 'lab-01').click();
  await page.getByText('This page is read-only (--read-only).').waitFor();
  t.deepEqual(await page.locator('dialog button:enabled').allInnerTexts(), ['×']);
  await page.keyboard.press('Escape');
  await go(page, 'Jobs');
  t.true(await page.getByRole('button', { name: 'Start a job' }).isDisabled());
  await go(page, 'Settings');
  await page.getByRole('group', { name: 'lab-01' }).waitFor();
  t.is(await page.locator('main :is(button, input):enabled').count(), 0);
});

/** A cluster with jobs in several states, a migration, and markup in a name, a command line and a mark. */
async function variedCluster() {
  const cluster = quietCluster(5, 60_000);
  const { world } = cluster;
  Object.assign(world.member(1), { name: MARKUP });
  const job = addJob(cluster, 2, `echo ${MARKUP} ${'long'.repeat(60)}`);
  world.setStopped(addJob(cluster, 0, './stopped', { locked: true }), true);
  world.migrate(job, world.member(1), false, () => {});
  world.member(3).configure({ block: true });
  world.setPower(world.member(4), false);
  await cluster.history.mark(MARKUP);
  await cluster.runs.start({ command: MARKUP, argv: [MARKUP], directory: '/', options: ['--home'] });
  return { cluster, pid: job.id };
}

for (const [name, browser] of [
  ['on a light desktop', { colorScheme: 'light' }],
  ['on a dark phone', { ...PHONE, colorScheme: 'dark' }],
] as const)
  test.serial(`every view fits, passes axe, and shows markup as text ${name}`, async (t) => {
    const { cluster, pid } = await variedCluster();
    const { page } = await open(t, cluster, { browser: { ...browser, reducedMotion: 'reduce' } });
    const check = async (what: string, ready: string) => {
      await page.locator(ready).first().waitFor({ state: 'attached' });
      t.true((await page.locator('main').textContent())?.includes(MARKUP), what);
      t.is(await page.locator('#planted').count(), 0, what);
      t.is(await page.evaluate('document.documentElement.scrollWidth'), page.viewportSize()?.width, what);
      t.deepEqual(await axeViolations(page), [], what);
    };
    await check('overview', '.log li');
    for (const [view, ready] of [
      ['Map', 'button.dot'],
      ['Settings', '.switch:enabled'],
      ['History', '.moment tbody'],
      ['Jobs', '.row-link'],
    ] as const) {
      await go(page, view);
      await check(view, ready);
    }
    await page.getByRole('button', { name: `${pid}`, exact: true }).click();
    await page.getByRole('button', { name: 'Kill' }).click();
    await check('details', 'dialog .move');
    await page.keyboard.press('Escape');
    await page.getByRole('button', { name: 'Output of' }).click();
    await check('output', '.output:not(:empty)');
    await page.keyboard.press('Escape');
    await page.getByRole('button', { name: 'Start a job' }).click();
    await page.getByText('More options').click();
    await check('form', 'dialog select');
  });

test.serial('the theme follows the system until its button is pressed', async (t) => {
  const { page } = await open(t, quietCluster(), { browser: { colorScheme: 'dark' } });
  const isDark = async () =>
    Number(/\d+/.exec(await page.evaluate('getComputedStyle(document.body).backgroundColor'))) < 128;
  t.true(await isDark());
  await page.getByRole('button', { name: 'Switch between light and dark' }).click();
  t.false(await isDark());
  await page.reload();
  await page.getByText('Live', { exact: true }).waitFor();
  t.false(await isDark());
});

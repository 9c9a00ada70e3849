// The overview, the settings and the history in a real browser.
import { readFileSync } from 'node:fs';
import test from 'ava';
import type { Page } from 'playwright-core';
import {
  addJob,
  axeViolations,
  centreOf,
  memberOf,
  notice,
  pageOpener,
  quietCluster,
} from '../helpers/tools/web-page.ts';

const open = pageOpener();
const MINUTE = 60_000;
const oneLine = (text: string) => text.replace(/\s+/g, ' ');
const card = (page: Page, name: string) => page.locator('.card', { has: page.getByRole('heading', { name }) });

test.serial(
  'the overview shows members, totals, efficiency and the queue, and why a member takes no jobs',
  async (t) => {
    const cluster = quietCluster();
    for (const handle of [0, 1, 2, 4]) cluster.world.member(handle).configure({ block: true });
    cluster.world.setPower(cluster.world.member(5), false);
    for (let count = 0; count < 8; count++) addJob(cluster, 0, './crowd');
    addJob(cluster, 'queue', './waiting', { allowed: new Set([0]) });
    cluster.jobs.queue = async () => ({ length: 3, jobs: [] });
    // The queue admits one more job after a while, so the simulation is held still.
    cluster.world.clock.pass = () => {};
    const { page } = await open(t, cluster);
    await card(page, 'lab-04').getByText('Takes no guests (block).').waitFor();
    await page.getByText('Other users have 3 waiting jobs.').waitFor();
    t.deepEqual((await page.locator('.tile').allInnerTexts()).map(oneLine), [
      'Members 5 of 6 1 takes jobs',
      'CPUs busy 4 of 22',
      'Memory used 1.8 GB of 52 GB',
      'Jobs 8 running 0 away from home',
      'Queue 1 waiting for a free CPU',
      'Balancing efficiency 79 %',
    ]);
    t.is(
      oneLine(await card(page, 'lab-03').innerText()),
      'lab-03 0 jobs 0 load 2 CPUs 0 % 4.0 GB 7 % speed 6500 CPU A2, moves to A1 A2',
    );
    t.regex(
      oneLine(await card(page, 'head').innerText()),
      /^head home stay 8 jobs 167 load 4 CPUs 200 % .* moves to A1 /,
    );
    t.regex(oneLine(await card(page, 'lab-05').innerText()), /^lab-05 dead Has not answered for/);
    t.regex(await page.getByRole('region', { name: 'Queue' }).innerText(), /\.\/waiting/);
  },
);

test.serial('the overview says why a member is alone', async (t) => {
  const cluster = quietCluster(1);
  cluster.checks = [{ name: 'firewall', ok: false, text: 'UDP port 1900 is closed' }];
  const { page } = await open(t, cluster);
  t.is(oneLine(await page.locator('.warning').innerText()), 'head is alone. Firewall: UDP port 1900 is closed.');
});

test.serial('the settings change one member or all, and expel and bring move jobs', async (t) => {
  const cluster = quietCluster(3);
  const job = addJob(cluster, 1, './fold');
  addJob(cluster, 0, './other');
  const { page } = await open(t, cluster, { view: 'settings' });
  const row = (name: string) => page.getByRole('group', { name });
  const apply = async (name: string, button: string, expected: string) => {
    await row(name).getByRole('button', { name: button, exact: true }).click();
    await notice(page, expected);
  };
  const settings = () => cluster.world.all.map((member) => member.settings);
  for (const name of ['block', 'stay', 'lstay', 'quiet']) await apply('lab-01', name, `Applied ${name} on lab-01`);
  t.deepEqual(settings(), [{ stay: true }, { block: true, stay: true, lstay: true, quiet: true }, {}]);
  await row('All members').locator('[aria-pressed="mixed"]', { hasText: 'quiet' }).waitFor();
  await apply('All members', 'quiet', 'Applied quiet on 3 members');
  t.deepEqual(
    settings().map(({ quiet }) => quiet),
    [true, true, true],
  );
  await row('All members').getByRole('button', { name: 'quiet', pressed: true }).click();
  await notice(page, 'Applied noquiet on 3 members');
  t.deepEqual(
    settings().map(({ quiet }) => quiet),
    [false, false, false],
  );

  await row('lab-02').getByLabel('Speed').fill('5000');
  await apply('lab-02', 'Set speed', 'Applied setspeed 5000');
  t.is(cluster.world.member(2).speed(), 5000);
  await row('lab-02').locator('[placeholder="5000"]').fill('');
  await apply('lab-02', 'Set speed', 'Applied setspeed measured');
  t.is(cluster.world.member(2).speed(), 14_000);

  await apply('lab-01', 'Expel', 'Applied expel on lab-01: 1 job moved');
  t.is(job.host, 2);
  job.locked = true;
  await apply('head', 'Bring', 'a job of head stays: locked');
  job.locked = false;
  await apply('head', 'Bring', 'Applied bring on head: 1 job moved');
  t.is(job.host, 0);
  await row('head').getByRole('button', { name: 'lstay', pressed: true }).waitFor();
});

test.serial('nodes are switched off, woken and rebooted, and a job is lost only with consent', async (t) => {
  const cluster = quietCluster(3);
  const [free, locked] = [addJob(cluster, 1, './free'), addJob(cluster, 2, './locked')];
  locked.locked = true;
  const { page } = await open(t, cluster, { view: 'settings' });
  const click = (name: string) => page.getByRole('button', { name, exact: true }).click();
  const node = (state: string, name: string) =>
    page.getByRole('group', { name: `Nodes that are ${state}` }).getByLabel(name);
  await click('Switch off, reboot or wake…');
  await click('Select all');
  t.deepEqual(await axeViolations(page), []);
  await click('Switch off…');
  await page.getByRole('heading', { name: 'Switch off 2 nodes?' }).waitFor();
  t.deepEqual(await page.getByRole('list', { name: /^Losses of/ }).allTextContents(), [
    "the job './locked' of head (locked (--nomig, plumpos lock))",
  ]);
  t.deepEqual(await axeViolations(page), []);
  await click('Switch off');
  await notice(page, "Switching off 1 node. lab-02 stays on: it would lose the job './locked' of head");
  t.deepEqual([free.host, free.state, locked.state], [0, 'running', 'running']);

  await node('off', 'lab-01').check();
  await click('Wake');
  await node('up', 'lab-01').waitFor();

  await node('up', 'lab-02').check();
  await click('Reboot…');
  await page.getByLabel('Even if jobs').check();
  await click('Reboot');
  await notice(page, 'Rebooting 1 node.');
  await node('up', 'lab-02').waitFor({ state: 'detached' });
  await node('up', 'lab-02').waitFor();
  t.is(locked.state, 'ended');
});

test.serial('the settings change roles and limits, and the overview gives the role as a reason', async (t) => {
  const cluster = quietCluster(3);
  const { page } = await open(t, cluster, { view: 'settings' });
  const row = page.getByRole('group', { name: 'lab-01' });
  await row.getByLabel('Role').selectOption('half-duplex');
  await notice(page, 'Applied role half-duplex on lab-01');
  await row.getByRole('button', { name: 'Limits', exact: true }).click();
  await row.getByLabel('Hours').fill('at night');
  await row.getByRole('button', { name: 'Set limits' }).click();
  await notice(page, "cannot read the hours 'at night'");
  await row.getByLabel('Hours').fill('mon-fri 18-8');
  await row.getByLabel('CPU limit').fill('50');
  await row.getByRole('button', { name: 'Set limits' }).click();
  await notice(page, 'Applied the limits on lab-01');
  const { zone, ...others } = cluster.world.member(1).settings;
  t.deepEqual(others, { role: 'half-duplex', hours: 'mon-fri 18-8', cpuLimit: 50 });
  t.truthy(zone?.length);
  await page.getByRole('group', { name: 'head' }).getByLabel('Role').selectOption('server');
  await page.getByRole('link', { name: 'Overview' }).click();
  await card(page, 'lab-01').getByText('Takes no guests (role half-duplex).').waitFor();
  await card(page, 'lab-02').getByText('Is not a server').waitFor();
});

/** A job ran on lab-01 for five minutes, then on lab-02 for three, and ended two minutes ago. */
async function clusterWithPast() {
  const cluster = quietCluster(3, 10 * MINUTE);
  const { world } = cluster;
  const job = addJob(cluster, 1, './fold --seed 7');
  world.clock.pass(5 * MINUTE);
  world.migrate(job, world.member(2), false, () => {});
  world.clock.pass(MINUTE);
  await cluster.history.mark('after the move');
  world.clock.pass(2 * MINUTE);
  world.end(job, 0);
  return cluster;
}

test.serial('the time slider and the marks show the map and the jobs of the past', async (t) => {
  const { page } = await open(t, await clusterWithPast(), { view: 'history' });
  const rowOn = (host: string) => page.getByLabel('Jobs at that time').getByRole('row').filter({ hasText: host });
  await page.getByText('No job was running.').waitFor();
  await page.getByRole('slider').fill('20');
  t.regex(oneLine(await rowOn('lab-01').innerText()), /^\d+ lab-01 0 \.\/fold --seed 7$/);
  t.is(oneLine(await memberOf(page, 'lab-01').innerText()), 'lab-01 load 24 1 job');
  await page.getByRole('listitem').filter({ hasText: 'after the move' }).getByRole('button').click();
  t.regex(oneLine(await rowOn('lab-02').innerText()), /^\d+ lab-02 1 /);
  t.regex(
    oneLine(await page.getByLabel('Statistics').getByRole('row').filter({ hasText: 'lab-01' }).innerText()),
    /^lab-01 100 % 1[0-2] 24 1[0-3] % 3\d\d MB 340 MB 0 1$/,
  );
  await page.getByLabel('Text of the mark').fill('typed in the page');
  await page.getByRole('button', { name: 'Add mark' }).click();
  await page.getByRole('listitem').filter({ hasText: 'typed in the page' }).waitFor();
});

test.serial("an export of seven days has the marks since the charts' last refresh", async (t) => {
  const cluster = await clusterWithPast();
  const { page } = await open(t, cluster, { view: 'history' });
  const [refresh] = await Promise.all([
    page.waitForResponse(/last=604800000/),
    page.getByRole('button', { name: '7 d' }).click(),
  ]);
  const { to } = await refresh.json();
  while (cluster.now() <= to) await page.waitForTimeout(50);
  await cluster.history.mark('from a terminal');
  await page.getByLabel('Table to export').selectOption('marks');
  const [file] = await Promise.all([page.waitForEvent('download'), page.getByRole('button', { name: 'CSV' }).click()]);
  t.regex(Buffer.concat(await (await file.createReadStream()).toArray()).toString(), /from a terminal/);
});

test.serial('the charts share their cursor and zoom, and the period is exported as CSV and JSON', async (t) => {
  const { page } = await open(t, await clusterWithPast(), { view: 'history' });
  const exported = async (table: string, format: string) => {
    await page.getByLabel('Table to export').selectOption(table);
    const [file] = await Promise.all([
      page.waitForEvent('download'),
      page.getByRole('button', { name: format }).click(),
    ]);
    return readFileSync(await file.path(), 'utf8');
  };
  t.like(JSON.parse(await exported('moves', 'JSON')), [{ source: 'lab-01', target: 'lab-02', why: 'request' }]);
  await page.getByLabel('Member to plot').selectOption('lab-01');
  const legend = (title: string) => page.getByRole('region', { name: title, exact: true }).locator('.u-legend');
  await legend('Load')
    .locator('tr', { hasText: /^lab-010$/ })
    .waitFor();
  // The middle of the last 15 minutes is within the job's time on lab-01.
  const { x, y } = await centreOf(page.locator('.u-over').first());
  await page.mouse.move(x, y);
  await legend('Load')
    .locator('tr', { hasText: /^lab-0124$/ })
    .waitFor();
  const times = await page.locator('.u-series:first-child .u-value').allInnerTexts();
  t.regex(times.join('|'), /^(\d+ \w+, [\d:]{8})\|\1\|\1\|\1$/);
  t.regex(oneLine(await legend('Jobs').innerText()), /Running1Waiting0$/);

  await page.mouse.down();
  await page.mouse.move(x + 40, y, { steps: 3 });
  await page.mouse.up();
  await page
    .getByLabel('Statistics')
    .locator('tr', { hasText: /^lab-01100 %2424/ })
    .waitFor();
  const [header, ...rows] = (await exported('load', 'CSV')).trim().split('\r\n');
  t.is(header, 'time,seconds,member,load,peakLoad,utilisation,usedMB,peakUsedMB,memoryMB');
  t.deepEqual(
    [...new Set(rows.filter((row) => row.includes('lab-01')).map((row) => row.slice(25)))],
    ['5,lab-01,24,24,25,340,340,8192'],
  );
  await page.getByRole('button', { name: 'Reset zoom' }).click();
  await page.getByRole('listitem').filter({ hasText: 'after the move' }).waitFor();
  await page.getByRole('button', { name: 'Zoom in' }).click();
  await page.getByRole('button', { name: '30 d', exact: true, pressed: false }).click();
  await page.getByRole('button', { name: 'Reset zoom', disabled: true }).waitFor();
});

// The map and the job list in a real browser: dragging, the keyboard, every action on a job, and starting one.
import test from 'ava';
import type { Page } from 'playwright-core';
import {
  addJob,
  centreOf,
  dotOf,
  holdOver,
  memberOf,
  notice,
  pageOpener,
  PHONE,
  quietCluster,
} from '../helpers/tools/web-page.ts';

const open = pageOpener();
const press = (page: Page, name: string | RegExp) => page.getByRole('dialog').getByRole('button', { name }).click();

test.serial('a dragged job migrates, and impossible targets are greyed out with their reasons', async (t) => {
  const cluster = quietCluster();
  const job = addJob(cluster, 1, './fold');
  cluster.world.member(4).configure({ block: true });
  cluster.world.setPower(cluster.world.member(5), false);
  const { page } = await open(t, cluster, { view: 'map' });
  await holdOver(page, dotOf(page, job.id, 'lab-01'), 'lab-03');
  await memberOf(page, 'lab-03').locator('.why').waitFor();
  t.regex(
    (await page.locator('.refuses .why').allInnerTexts()).join('|'),
    /^the job is here\|the CPU of lab-03 lacks avx2 fma\|lab-04 takes no guests\|lab-05 has not answered for \d+ s$/,
  );
  await page.mouse.up();
  await notice(page, `Cannot move job ${job.id}: the CPU of lab-03 lacks`);

  await holdOver(page, dotOf(page, job.id, 'lab-01'), 'head');
  await page.keyboard.press('Escape');
  await page.mouse.up();
  t.deepEqual([job.state, job.moves], ['running', 0], 'Escape cancels the drag');

  await page.evaluate(`{
    const { animate } = Element.prototype;
    window.flown = [];
    Element.prototype.animate = function (...args) { flown.push(this.title); return animate.apply(this, args); };
  }; undefined`);
  await holdOver(page, dotOf(page, job.id, 'lab-01'), 'lab-02');
  await page.mouse.up();
  t.regex(await notice(page, 'moved'), /moved from lab-01 to lab-02\. It was frozen for \d+ ms\./);
  await dotOf(page, job.id, 'lab-02').waitFor();
  t.regex(await page.evaluate<string>('flown.join()'), /^Job \d+ on lab-02/, 'the dot flies to its new host');
  t.deepEqual([job.host, job.moves, await page.getByRole('dialog').count()], [2, 1, 0]);
  await page.getByRole('link', { name: 'Overview' }).click();
  t.regex(await page.locator('.log li').innerText(), /lab-01 → lab-02\s+job \d+, on request, frozen \d+ ms/);
});

test.serial('a finger drags a job on a phone', async (t) => {
  const cluster = quietCluster();
  const job = addJob(cluster, 0, './fold');
  const { page } = await open(t, cluster, { view: 'map', browser: PHONE });
  const session = await page.context().newCDPSession(page);
  const [from, to] = [await centreOf(dotOf(page, job.id, 'head')), await centreOf(memberOf(page, 'lab-04'))];
  await session.send('Input.dispatchTouchEvent', { type: 'touchStart', touchPoints: [from] });
  await session.send('Input.dispatchTouchEvent', { type: 'touchMove', touchPoints: [to] });
  await session.send('Input.dispatchTouchEvent', { type: 'touchEnd', touchPoints: [] });
  await notice(page, 'moved from head to lab-04');
  t.is(job.host, 4);
});

test.serial('the keyboard alone reaches a job on the map and migrates it', async (t) => {
  const cluster = quietCluster();
  const [first, second] = [addJob(cluster, 0, './a'), addJob(cluster, 1, './b')];
  const { page } = await open(t, cluster, { view: 'map' });
  const tabTo = async (pattern: RegExp) => {
    const focused = () => page.evaluate<string>('document.activeElement.title || document.activeElement.textContent');
    for (let presses = 0; presses < 30 && !pattern.test(await focused()); presses++) await page.keyboard.press('Tab');
  };
  await dotOf(page, first.id, 'head').waitFor();
  await tabTo(/^Job \d+ on head/);
  await page.keyboard.press('ArrowRight');
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: /^lab-03 the CPU of lab-03 lacks/, disabled: true }).waitFor();
  await tabTo(/^lab-04/);
  await page.keyboard.press('Enter');
  await notice(page, `Job ${second.id} moved from lab-01 to lab-04`);
  await page.keyboard.press('Escape');
  await dotOf(page, second.id, 'lab-04').and(page.locator(':focus')).waitFor();
  t.deepEqual([first.host, second.host], [0, 4]);
});

test.serial('the job list sorts and filters', async (t) => {
  const cluster = quietCluster();
  addJob(cluster, 2, 'small', { memoryMB: 9 });
  addJob(cluster, 1, 'large', { memoryMB: 2000 });
  addJob(cluster, 2, 'medium', { memoryMB: 100, locked: true });
  const { page } = await open(t, cluster, { view: 'jobs' });
  const commands = () => page.locator('tbody code').allInnerTexts();
  t.deepEqual(await commands(), ['small', 'large', 'medium']);
  await page.getByRole('button', { name: 'Memory' }).click();
  t.deepEqual(await commands(), ['small', 'medium', 'large']);
  await page.getByRole('button', { name: 'Memory' }).click();
  t.deepEqual(await commands(), ['large', 'medium', 'small']);
  await page.getByLabel('Filter').fill('LAB-02');
  t.deepEqual(await commands(), ['medium', 'small']);
  await page.getByLabel('Filter').fill('lab-02 locked');
  t.deepEqual(await commands(), ['medium']);
});

test.serial("a job's menu sends it home and to the best member, and locks, stops, renices and kills it", async (t) => {
  const cluster = quietCluster(3);
  const job = addJob(cluster, 1, './fold');
  const other = addJob(cluster, 1, './other');
  const { page } = await open(t, cluster, { view: 'jobs' });
  await page.getByRole('button', { name: `${job.id}` }).click();
  await press(page, /^Home/);
  await notice(page, 'moved from lab-01 to head');
  await press(page, /^Best/);
  await notice(page, 'moved from head to lab-02');
  const migrations = page.getByLabel('Migrations of this job').getByRole('listitem');
  await migrations.nth(1).waitFor();
  t.regex(
    (await migrations.allInnerTexts()).join('|'),
    /head → lab-02.*frozen \d+ ms\|.*lab-01 → head.*frozen \d+ ms$/s,
  );

  await press(page, /^Lock/);
  await page.getByText('The job cannot move: locked').waitFor();
  t.true(job.locked);
  await press(page, 'Unlock');
  await press(page, 'Stop');
  await notice(page, 'is stopped');
  t.deepEqual([job.locked, job.isStopped], [false, true]);
  await press(page, 'Continue');
  await notice(page, 'continues');
  await page.getByLabel('Nice value').fill('7');
  await press(page, 'Renice');
  await notice(page, 'nice value 7');
  t.deepEqual([job.isStopped, job.nice], [false, 7]);

  await press(page, 'Kill');
  t.is(job.state, 'running', 'a kill needs a second click');
  await press(page, 'SIGTERM');
  await page.getByText('The job has ended.').waitFor();
  await press(page, 'Close');
  await page.getByRole('button', { name: `${other.id}` }).click();
  await press(page, 'Kill');
  await press(page, 'SIGKILL');
  await notice(page, 'was killed');
  t.deepEqual([job.status, other.status], [143, 137]);
});

test.serial('the form starts a job with the options of run, and the page shows its output and status', async (t) => {
  const cluster = quietCluster();
  const { page } = await open(t, cluster, { view: 'jobs' });
  await page.getByRole('button', { name: 'Start a job' }).click();
  await page.getByLabel('Command').fill('sort big.txt | uniq');
  await page.getByLabel('--on', { exact: true }).fill('nobody');
  await press(page, /^Start$/);
  await notice(page, "Cannot start the job: no member is called 'nobody'");
  await page.getByLabel('--on', { exact: true }).fill('lab-02');
  await page.getByLabel('--nomig').check();
  await page.getByText('More options').click();
  await page.getByLabel('--decay').selectOption('slow');
  await press(page, /^Start$/);
  const output = page.getByRole('region', { name: 'Output' });
  t.regex(
    await output.filter({ hasText: 'started on lab-02' }).innerText(),
    /plumpos run --on=lab-02 --nomig --decay=slow -- sh -c sort big\.txt \| uniq\n/,
  );
  for (const job of cluster.world.jobs.values()) {
    job.lines.push('the last line');
    cluster.world.end(job, 3);
  }
  await page.getByText('The job has ended with exit status 3.').waitFor();
  await output.filter({ hasText: 'the last line' }).waitFor();
});

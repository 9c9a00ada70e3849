// The page of a real head says what the commands say about sweeps and jobs. It is served with TLS on the head's LAN address.
import test from 'ava';
import type { Browser, Page } from 'playwright-core';
import { labForJobs } from '../../helpers/lab/lab-fixtures.ts';
import { tunnelTo } from '../../helpers/lab/lab-tunnel.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';
import { startBrowser } from '../../helpers/tools/browser.ts';
import { selfSigned } from '../../helpers/tools/certificate.ts';
import { notice, PHONE } from '../../helpers/tools/web-page.ts';

const PORT = 7680;
const HELD = 'while [ -e hold ]; do sleep 0.2; done';

const lab = labForJobs();
const sh = userShell(lab, 'page');
let browser: Browser;
test.before(async () => void (browser = await startBrowser()));
test.after.always(() => browser.close());

/** Starts a server, and returns the page and the function that stops that server. */
async function open(t, view, { user = 'alice', ...options } = {}) {
  const shell = userShell(lab, 'page', user);
  const [address] = (await lab.nodes('head')).find(({ self }) => self).addresses;
  const { cert, key } = selfSigned('head');
  const web = `plumpos web --listen ${address} --tls-cert cert --tls-key key`;
  const server = await shell(`${scriptFile('cert', cert)}${scriptFile('key', key)}: >url
    ${web} >url 2>log </dev/null & echo $!`);
  const stop = () => shell.try(`kill ${server}; while grep -qs web /proc/${server}/cmdline; do sleep 0.1; done`);
  t.teardown(stop);
  const url = new URL(await lab.until(() => shell('cat url'), Boolean));
  const tunnel = await tunnelTo(lab, 'head', PORT, address);
  const page = await browser.newPage({ ignoreHTTPSErrors: true, ...options });
  t.teardown(() => page.close().finally(() => tunnel[Symbol.dispose]()));
  page.setDefaultTimeout(lab.isNative ? 40_000 : 240_000);
  await page.goto(`https://127.0.0.1:${tunnel.port}/${url.hash}&${view}`);
  return { page, stop };
}

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const click = async (page: Page, ...names: string[]) => {
  for (const name of names) await button(page, name).click();
};
const listed = (page: Page) => page.getByRole('region', { name: 'Running and failed jobs' });
const output = (page: Page) => page.getByRole('region', { name: 'Output', exact: true });
const pidOf = async (number, job) =>
  JSON.parse(await sh(`plumpos sweeps show --json ${number}`)).jobs.find((one) => one.job === job).pid;

test.serial('the shown sweep stays through later sweeps and a reload, and every sweep can be reached', async (t) => {
  const long = await sh(`touch hold; plumpos batch --detach '${HELD}; [ -e {} ]' ::: mended`);
  const { page } = await open(t, 'sweeps');
  const heading = page.getByRole('heading', { name: /^Sweep \d+$/ });
  await heading.waitFor();
  const later = (
    await sh('for i in 1 2 3 4 5 6; do n=$(plumpos batch --detach true ::: 1); plumpos sweeps wait $n; echo $n; done')
  ).split('\n');
  await button(page, `Sweep ${later[5]}`).waitFor();
  await page.reload();
  t.is(await heading.innerText(), `Sweep ${long}`);
  t.true(page.url().endsWith(`#sweeps/${long}`));

  await sh('rm hold');
  await button(page, 'Retry failed and missing jobs').waitFor();
  await click(page, 'Show all 7 sweeps', `Sweep ${later[0]}`, 'Show fewer');
  await heading.filter({ hasText: `Sweep ${later[0]}` }).waitFor();
  for (const name of ['Jobs', 'Sweeps']) await page.getByRole('link', { name }).click();
  t.is(await heading.innerText(), `Sweep ${later[0]}`);
  await sh(`plumpos sweeps remove ${later[0]}`);
  await heading.waitFor({ state: 'detached' });
  await page.getByText('1 of 1, 1 failed').waitFor();
  await click(page, `Sweep ${long}`);
  await sh('touch mended hold');
  await button(page, 'Retry failed and missing jobs').dblclick({ delay: 400 });
  await listed(page).getByText('running', { exact: true }).waitFor();
  t.regex(await notice(page, /./), /runs its failed and missing jobs again/);
  await sh(`rm hold; plumpos sweeps wait ${long}`);
});

test.serial('an edited script, colours, a progress bar and a bad limit read as in the terminal', async (t) => {
  const script = String.raw`#!/bin/bash
printf '\e[31mred\e[0m\n10 %%\r90 %%'; ${HELD}`;
  const number = await sh(`${scriptFile('sim', script)}touch hold; plumpos batch --detach -j1 ./sim ::: a\u202eb c`);
  const { page } = await open(t, `sweeps/${number}`);
  await click(page, 'Job 1');
  t.is(await output(page).filter({ hasText: '%' }).innerText(), 'red\n90 %');
  t.is(await output(page).locator('.coloured').innerText(), 'red');
  t.false((await page.locator('main').innerText()).includes('\u202e'));
  t.regex(await sh(`plumpos sweeps show ${number}`), /a b'?\n {4}\| red\n {4}\| 90 %$/);

  await page.getByLabel('Jobs at a time').fill('as many as there are CPUs');
  await click(page, 'Set limit');
  t.notRegex(await notice(page, 'Cannot'), /PLUMP_|request|--help/);
  t.is(await page.getByLabel('Jobs at a time').inputValue(), 'as many as there are CPUs');

  await sh(`{ cat sim; echo :; } >new; chmod +x new; mv new sim; rm hold; plumpos sweeps wait ${number}`);
  const [warning] = /\.\/sim was edited.*/.exec(await sh(`plumpos sweeps show ${number}`));
  t.is(await page.locator('.warning', { hasText: 'edited' }).innerText(), `${warning}.`);
});

test.serial('a stopped job is shown as that, and SIGKILL ends it', async (t) => {
  const number = await sh(`touch hold; plumpos batch --detach --only n1 'echo {}: begun; ${HELD}' ::: 1`);
  await sh.until(`plumpos sweeps output ${number} --job 1`, '1: begun');
  const pid = await pidOf(number, 1);
  const { page } = await open(t, 'jobs');
  await click(page, `${pid}`, 'Stop');
  await button(page, 'Continue').waitFor();
  await page.keyboard.press('Escape');
  await page.getByRole('link', { name: 'Sweeps' }).click();
  await listed(page).getByText('stopped', { exact: true }).waitFor();
  t.regex(await sh(`plumpos sweeps show ${number}`), /done, 1 stopped\n[^]*^1 +stopped /m);
  await page.getByRole('link', { name: 'Jobs' }).click();
  await click(page, `${pid}`, 'Kill…', 'Send SIGKILL');
  await page.getByText('The job has ended.').waitFor();
  t.is((await sh.try(`plumpos sweeps wait ${number}`)).status, 1);
});

test.serial('on a phone, the tapped job comes into view', async (t) => {
  const number = await sh('plumpos batch --detach "echo {}; false" ::: $(seq 20)');
  await sh.try(`plumpos sweeps wait ${number}`);
  const { page } = await open(t, `sweeps/${number}`, PHONE);
  await click(page, 'Job 20');
  const { y, height } = await output(page).boundingBox();
  t.true(y >= 0 && y + height <= PHONE.viewport.height, `${y} + ${height}`);
});

test.serial('a refused form keeps its input, and the output of a job outlasts its server', async (t) => {
  const { page, stop } = await open(t, 'jobs');
  await sh('touch hold');
  await click(page, 'Start a job');
  await page.getByLabel('Command').fill(`echo early; ${HELD}; exit 3`);
  for (const [option, value, reason] of [
    ['--mem', 'much', /--mem takes a size/],
    ['--on', 'n9', /n9/],
  ]) {
    await page.getByLabel(option, { exact: true }).fill(value);
    await click(page, 'Start');
    t.regex(await notice(page, reason), /^Cannot start the job: (?!plumpos|.*PLUMP_)/);
    await page.getByLabel(option, { exact: true }).clear();
  }
  await click(page, 'Start');
  await output(page).filter({ hasText: 'early' }).waitFor();
  await stop();
  await click(page, 'Lock');
  await notice(page, 'the server does not answer');

  const { page: next } = await open(t, 'jobs');
  await next.getByRole('button', { name: 'Output of' }).click();
  await output(next).filter({ hasText: 'early' }).waitFor();
  await sh('rm hold');
  await next.getByText('The job has ended with exit status 3.').waitFor();
});

test.serial('the jobs of a PC without power count as lost, and a killed one keeps its output', async (t) => {
  const number = await sh(`touch hold; plumpos batch --detach --only n2 -j2 'echo {}: begun; ${HELD}' ::: 1 2`);
  await sh.until(`for job in 1 2; do plumpos sweeps output ${number} --job $job; done | xargs`, '1: begun 2: begun');
  const { page } = await open(t, 'overview');
  await lab.ok('kill', 'n2');
  t.regex(await page.locator('.tile', { hasText: '2 lost' }).innerText(), /0 running/);
  await page.getByRole('link', { name: 'Sweeps' }).click();
  await page.locator('.job-grid').getByText('2 lost').waitFor();
  t.regex(await sh(`plumpos sweeps show ${number}`), /0 of 2 done, 2 lost$/m);

  await click(page, 'Job 1', 'Kill…', 'Kill job 1');
  t.is(await notice(page, /has ended|Cannot/), `Job 1 of sweep ${number} has ended, and counts as failed.`);
  await page.getByRole('region', { name: 'Job 1' }).getByText('killed on request').waitFor();
  t.is(await output(page).innerText(), '1: begun\n');
  await page.getByRole('link', { name: 'History' }).click();
  t.regex(
    await page
      .getByRole('row', { name: `sweep ${number} #1` })
      .last()
      .innerText(),
    /1(37|43) killed/,
  );
  await sh(`plumpos sweeps cancel ${number}`);
});

test.serial("root's page switches a node off", async (t) => {
  const { page } = await open(t, 'settings', { user: 'root' });
  await click(page, 'Switch off, reboot or wake…');
  await page.getByRole('group', { name: 'Nodes that are up' }).getByLabel('n1').check();
  await click(page, 'Switch off…', 'Switch off');
  t.is(await notice(page, /Switching|stays|Cannot/), 'Switching off 1 node.');
  await lab.until(
    () => lab.list(),
    (machines) => machines.some(({ name, state }) => name === 'n1' && state === 'off'),
  );
});

// Masks, locks and the openMosix files below /run/hpc steer the balancer of a real cluster.
import test from 'ava';
import { lastSeq } from '../../helpers/lab/lab-events.ts';
import { labForBalancing } from '../../helpers/lab/lab-fixtures.ts';
import { endLoops, jobsOf, startLoops } from '../../helpers/policy/loops.ts';

const lab = labForBalancing();
const STILL_MS = 20_000;
const SPREAD_SECONDS = 300;

const asAlice = (text: string) => lab.as('head', 'alice', text);
const shell = (name: string, text: string) => lab.exec(name, ['sh', '-c', text]);
const textOf = async (name: string, file: string) => (await shell(name, `cat /run/hpc/${file}`)).stdout.trim();
const untilText = (name: string, file: string, wanted: string) =>
  lab.until(
    () => textOf(name, file),
    (text) => text === wanted,
  );

const start = (count: number, options: string) => startLoops(lab, count, options);

const jobs = async () => (await jobsOf(lab)).filter(({ state }) => state === 'running');

async function where(): Promise<string> {
  const hosts = (await jobs()).map(({ host }) => host);
  return ['head', 'n1', 'n2'].map((name) => `${name} ${hosts.filter((host) => host === name).length}`).join(', ');
}

const untilSpread = (wanted: string) => lab.until(where, (found) => found === wanted, SPREAD_SECONDS);

const numberOf = async (name: string) => (await lab.nodes('head')).find((node) => node.name === name)?.number ?? 0;

test.serial('the balancer and migrate obey masks and locks, which can change while a job runs', async (t) => {
  const done = start(4, '--home $([ $i -gt 2 ] && echo --not n1 || echo --only head,n2)');
  t.is(await untilSpread('head 2, n1 0, n2 2'), 'head 2, n1 0, n2 2');
  const first = (await jobs()).find(({ not }) => not !== undefined);
  t.regex((await asAlice(`plumpos migrate ${first?.pid} n1`)).stderr, /its mask \(--not n1\) keeps it from n1/);
  t.regex((await asAlice(`plumpos mask ${first?.pid} --not head,n1,n2`)).stderr, /leaves no member/);
  const held = (await jobs()).filter(({ host }) => host === 'head').map(({ pid }) => pid);
  await asAlice(`for pid in ${held.join(' ')}; do echo 1 >/run/hpc/$pid/lock; done`);
  await lab.until(jobs, (all) => all.filter(({ locked }) => locked).length === held.length);
  await asAlice(`plumpos mask ${first?.pid} --none; for file in /run/hpc/[0-9]*/migfilter; do echo 0 >$file; done`);
  t.is(await untilSpread('head 2, n1 1, n2 1'), 'head 2, n1 1, n2 1', 'a locked job stays');
  await endLoops(lab);
  t.is(await done, 'whole\n'.repeat(4));
});

test.serial('the /run/hpc files block, stay, bring, goto and lock do what the commands do', async (t) => {
  await shell('n2', 'echo 1 >/run/hpc/admin/block');
  const ctl = await lab.until(
    () => lab.on('n2', 'plumpos', 'ctl'),
    (text) => text.startsWith('block:'),
  );
  t.regex(ctl, /^block:/);
  const done = start(4, '--home');
  t.is(await untilSpread('head 2, n1 2, n2 0'), 'head 2, n1 2, n2 0');
  await shell('head', 'echo 1 >/run/hpc/admin/bring');
  t.is(await untilSpread('head 4, n1 0, n2 0'), 'head 4, n1 0, n2 0');
  await lab.pause(STILL_MS);
  t.is(await where(), 'head 4, n1 0, n2 0', 'jobs that were brought home stay there');
  t.is(await textOf('head', 'admin/bring'), '1');
  await shell('head', 'echo 1 >/run/hpc/admin/stay; echo 0 >/run/hpc/admin/bring');
  await shell('n2', 'echo 0 >/run/hpc/admin/block');
  const [first] = await jobs();
  const pid = first?.pid ?? 0;
  const n2 = await numberOf('n2');
  t.is((await asAlice(`echo ${n2} >/run/hpc/${pid}/goto`)).status, 0);
  t.is(await untilText('head', `${pid}/where`, String(n2)), String(n2));
  t.is(await textOf('head', `${pid}/nmigs`), String((first?.moves ?? 0) + 1));
  await asAlice(`echo 1 >/run/hpc/${pid}/lock`);
  const locked = await lab.until(jobs, (all) => all.some((job) => job.pid === pid && job.locked === true));
  t.is(locked.find((job) => job.pid === pid)?.locked, true);
  const guest = /^home=head .*awk -f loop\.awk$/m;
  const guests = async () => (await shell('n2', 'cat /run/hpc/remote/*/identity')).stdout;
  t.regex(await lab.until(guests, (text) => guest.test(text)), guest);
  const load = async () => Number(await textOf('head', `nodes/${n2}/load`));
  t.true((await lab.poll(load, (value) => value > 0)) > 0);
  await endLoops(lab);
  t.is(await done, 'whole\n'.repeat(4));
  await lab.until(
    () => shell('head', `test -e /run/hpc/${pid}`),
    ({ status }) => status !== 0,
  );
  await shell('head', 'echo 0 >/run/hpc/admin/stay');
});

test.serial('only the owner can write a /run/hpc file, and a refused value is reverted and reported', async (t) => {
  const done = start(1, '--home');
  const [job] = await lab.until(jobs, (all) => all.length === 1);
  await untilText('head', `${job?.pid}/lock`, '0');
  t.not((await lab.as('head', 'bob', `echo 1 >/run/hpc/${job?.pid}/lock`)).status, 0);
  t.not((await asAlice('echo 1 >/run/hpc/admin/block')).status, 0);
  t.not((await asAlice(`rm /run/hpc/${job?.pid}/lock`)).status, 0);
  const since = await lastSeq(lab);
  await shell('head', 'echo 0 >/run/hpc/admin/speed');
  const told = await lab.until(
    async () => (await lab.events('head', since)).filter(({ type }) => type === 'hpc.refused'),
    (events) => events.length > 0,
  );
  t.regex(told[0]?.text ?? '', /^\/run\/hpc\/admin\/speed: /);
  t.not(await textOf('head', 'admin/speed'), '0');
  await endLoops(lab);
  t.is(await done, 'whole\n');
});

// Home and two hosts change and read the same files at once, over links that delay and pause.
// PLUMPOS_RULE_SECONDS makes the runs longer.
import test, { type ExecutionContext } from 'ava';
import { startFuzz } from '../../../helpers/common/fuzz.ts';
import { BlockProxy } from '../../../helpers/jobs/block-proxy.ts';
import { HomefsRig } from '../../../helpers/jobs/homefs-rig.ts';

const seconds = Number(process.env['PLUMPOS_RULE_SECONDS'] ?? 60);

function someDelayMs(random: () => number): number {
  const draw = random();
  return draw < 0.0002 ? 1500 : draw < 0.1 ? 10 * random() : 0;
}

async function assertRule(t: ExecutionContext, rig: HomefsRig, seed: number, hosts: readonly string[]): Promise<void> {
  const views = hosts.map((host) => `${host}/w`).join(' ');
  const run = `python3 fixtures/concurrent-operations.py ${seed} ${seconds} home/outside home/w ${views}`;
  // A task that hangs in homefs cannot be killed, and would keep a pipe open.
  const output = await rig.sh(`mkdir home/outside home/w; ${run} >home/output 2>&1; cat home/output`);
  t.log(`PLUMPOS_SEED=${seed}: ${output}`);
  t.regex(output, /^the rule holds: [^\n]*\n$/);
  t.is(rig.log, '');
}

const CASES = {
  'on ext4': (rig: HomefsRig) => rig.useExt4(),
  'with almost no inotify watches': (rig: HomefsRig) => rig.pretend('fs/inotify/max_user_watches', 16),
};

for (const [title, prepare] of Object.entries(CASES))
  test(`an open, an exec and a lock see every change that has finished, ${title}`, async (t) => {
    t.timeout((seconds + 600) * 1000);
    const { seed, random } = startFuzz();
    await using rig = await HomefsRig.open();
    await prepare(rig);
    for (const host of ['a', 'b']) (await rig.addHost({ [host]: 'home' })).link.jitterMs = () => someDelayMs(random);
    await assertRule(t, rig, seed, ['a', 'a', 'b']);
  });

test('stat, link targets and listings become right without an open, also under load and after a rest', async (t) => {
  t.timeout((seconds + 600) * 1000);
  const { seed } = startFuzz();
  await using rig = await HomefsRig.open();
  await rig.useExt4(128);
  const { port } = await rig.addHost({ a: 'home' });
  const run = (round, time) => rig.sh(`python3 fixtures/without-open.py ${seed}.${round}.${time} ${time} home a`);
  await rig.sh('mkdir home/directory; touch home/log; ln -s run home/link');
  for (let round = 0; round < 4; round++) {
    t.is(await run(round, Math.ceil(seconds / 6)), '', `PLUMPOS_SEED=${seed}`);
    await rig.asRoot(`./homefs rest ${port}`);
    await run(round, -1);
    await rig.asRoot(`./homefs wake ${port}`);
    await rig.sh('stat -f a');
    t.is(await run(round, 0), '', `PLUMPOS_SEED=${seed}, after a rest`);
  }
});

test('the rule also holds on slow links, with holders of blocks that die, hang or lie', async (t) => {
  t.timeout((seconds + 600) * 1000);
  const { seed, random } = startFuzz();
  await using rig = await HomefsRig.open();
  using proxies = new DisposableStack();
  const faults = { a: 'honest', b: 'dies', c: 'hangs', d: 'lies' } as const;
  const asked = [];
  for (const [host, fault] of Object.entries(faults)) {
    const proxy = proxies.use(await BlockProxy.open());
    proxy.behaviour = () => (random() < 0.1 ? fault : 'honest');
    asked.push(proxy.tickets);
    const { link, port } = await rig.addHost({ [host]: 'home' }, { proxy });
    link.bytesPerMs = 4000;
    await rig.asRoot(`./homefs declare ${port} 0/installed/`);
  }
  await assertRule(t, rig, seed, Object.keys(faults));
  t.log(`tickets: ${asked.map((tickets) => tickets.length)}`);
  t.not(asked.flat().length, 0);
});

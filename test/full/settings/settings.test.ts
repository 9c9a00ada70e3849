// The settings of `plumpos ctl` steer the balancer of a real cluster.
import test from 'ava';
import { labForBalancing } from '../../helpers/lab/lab-fixtures.ts';
import { HOLD_SECONDS, jobsOf, Loops, describeCounts } from '../../helpers/policy/loops.ts';

const lab = labForBalancing();
const asAlice = (text: string) => lab.as('head', 'alice', text);
const ctl = (name: string, ...args: string[]) => lab.on(name, 'plumpos', 'ctl', ...args);
/** Does what `plumpos ctl` does on the head, without starting Node.js beside the busy loops. */
const set = (settings: Readonly<Record<string, boolean | number | string>>) =>
  lab.answer('head', '/v1/ctl', { body: settings });

test.afterEach.always(async (t) => {
  if (!t.passed) t.log((await lab.events('head')).map(({ time, text }) => `${time} ${text}`).join('\n'));
});

test.serial('stay, lstay and quiet keep jobs at home, block refuses guests and expel removes them', async (t) => {
  const holds = ['stay', 'lstay', 'quiet'];
  await set({ stay: true });
  await using loops = await Loops.start(lab, 4);
  for (const [k, hold] of holds.entries()) {
    await set({ [hold]: true });
    if (k > 0) await set({ [`${holds[k - 1]}`]: false });
    t.deepEqual(await loops.migrationsWithin(HOLD_SECONDS), [], hold);
    t.is((await loops.counts())('head'), 4, hold);
  }
  const load = async () => Number(await ctl('head', 'getload'));
  const byReference = await load();
  await ctl('head', 'setyard', 'n1');
  t.teardown(() => ctl('head', 'setyard', 'standard'));
  const byYard = await load();
  t.true(byYard > 0 && byReference > 5 * byYard, `a PC a tenth as fast as the reference: ${byReference}, ${byYard}`);

  // With n1 closed, the loops settle two and two, and n1's idle CPU would attract one of them.
  await ctl('n1', 'block');
  await set({ quiet: false });
  await loops.untilSettled({ head: 2, n1: 0, n2: 2 });
  t.deepEqual(await loops.migrationsWithin(2 * HOLD_SECONDS), [], 'block');

  await ctl('n1', 'noblock');
  await lab.until(
    () => loops.counts(),
    (counts) => counts('n1') > 0,
  );

  // Without the block, guests would return after a minute, which a slow lab needs to settle.
  await ctl('n1', 'block');
  await lab.exec('n1', ['plumpos', 'ctl', 'expel']);
  await loops.untilSettled({ n1: 0 });
  await ctl('n1', 'noblock');
});

test.serial('setdecay keeps the past CPU use of a slowdecay job in the load', async (t) => {
  await set({ stay: true });
  await ctl('head', 'setdecay', '3600', '1000', '250');
  const program = `sh -c "timeout 5 sh -c 'while :; do :; done'; exec sleep 1000"`;
  const { stdout: pid } = await asAlice(`plumpos run --home --detach --decay slow -- ${program} </dev/null`);
  const asleep = async () => (await lab.exec('head', ['pgrep', '-c', '-x', '-u', 'alice', 'sleep'])).stdout.trim();
  t.is(await lab.until(asleep, (count) => count === '1', 60), '1');
  await lab.pause(5000);
  {
    await using loops = await Loops.start(lab, 2, '--nomig');
    await set({ stay: false });
    // The job sleeps now, so only its past CPU use can make the balancer move it.
    const counts = await lab.poll(
      () => loops.counts(),
      (now) => now('head') === 2,
      60,
    );
    t.is(counts('head'), 2, describeCounts(counts, 'head', 'n1', 'n2'));
    await ctl('head', 'setdecay', '1', '938', '250');
    await asAlice(`plumpos kill -9 ${pid}`);
  }
  t.is((await jobsOf(lab)).length, 0);
});

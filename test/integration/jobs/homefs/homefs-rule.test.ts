// Home and two hosts change and read the same files at once, over links that delay and pause.
// PLUMPOS_RULE_SECONDS makes the runs longer.
import test from 'ava';
import { startFuzz } from '../../../helpers/common/fuzz.ts';
import { HomefsRig } from '../../../helpers/jobs/homefs-rig.ts';

const seconds = Number(process.env['PLUMPOS_RULE_SECONDS'] ?? 60);

function someDelayMs(random: () => number): number {
  const draw = random();
  return draw < 0.0002 ? 1500 : draw < 0.1 ? 10 * random() : 0;
}

const CASES = {
  'on ext4': (rig: HomefsRig) => rig.useExt4(),
  'with almost no inotify watches': (rig: HomefsRig) => rig.pretend('fs/inotify/max_user_watches', 128),
};

for (const [title, prepare] of Object.entries(CASES))
  test(`an open, an exec and a lock see every change that has finished, ${title}`, async (t) => {
    t.timeout((seconds + 600) * 1000);
    const { seed, random } = startFuzz();
    await using rig = await HomefsRig.open();
    await prepare(rig);
    for (const host of ['a', 'b']) (await rig.addHost({ [host]: 'home' })).link.jitterMs = () => someDelayMs(random);
    const run = `python3 fixtures/concurrent-operations.py ${seed} ${seconds} home/outside home/w a/w a/w b/w`;
    // A task that hangs in homefs cannot be killed, and would keep a pipe open.
    const output = await rig.sh(`mkdir home/outside home/w; ${run} >home/output 2>&1; cat home/output`);
    t.log(`PLUMPOS_SEED=${seed}: ${output}`);
    t.regex(output, /^the rule holds: [^\n]*\n$/);
    t.is(rig.log, '');
  });

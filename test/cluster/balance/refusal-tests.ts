import test from 'ava';
import { failAt, faultyAgents } from '../../helpers/agents.ts';
import type { LabUnderTest } from '../../helpers/lab.ts';
import { Loops } from '../../helpers/loops.ts';

const STARTS = 8;

/** In a room of a head, n1 and n2 that are equally fast and idle. */
export function refusalTests(lab: LabUnderTest): void {
  test.serial('an idle member that refuses every program is asked less and less, and all of them run', async (t) => {
    await Promise.all([faultyAgents(lab, ['n1']), lab.on('n2', 'plumpos', 'ctl', 'block')]);
    const always = Array.from({ length: 100 }, (_, k) => ({ place: 'guests.reserve', action: `fail ${k}` }));
    const refusals = async () => (await lab.exec('n1', ['cat', '/run/plumpos/fault.done'])).stdout.length;
    /** Starts one, and tells whether n1 was asked for it. */
    const isAsked = async () => {
      const before = await refusals();
      t.deepEqual(await lab.as('head', 'alice', 'plumpos run echo ran'), { status: 0, stdout: 'ran\n', stderr: '' });
      return (await refusals()) > before;
    };
    await using _ = await Loops.start(lab, 1, '--nomig');
    await failAt(lab, 'n1', always);
    t.true(await lab.until(isAsked, (asked) => asked), 'load would have them go there');
    let asked = 0;
    for (let start = 0; start < STARTS; start++) asked += Number(await isAsked());
    t.true(asked <= STARTS / 2, `asked for ${asked} of ${STARTS}`);
    await Promise.all([failAt(lab, 'n1', []), lab.on('n2', 'plumpos', 'ctl', 'noblock')]);
  });
}

import test from 'ava';
import { whoRuns } from '#runtime/tools/commands/who-runs.ts';

const HINT = 'plumpos all --user NAME -- COMMAND';

test('root runs as plump on a node and must name a user on a head; others run as themselves', (t) => {
  t.is(whoRuns(undefined, 0, 'node', HINT), 'plump');
  t.is(whoRuns('plump', 0, 'node', HINT), 'plump');
  t.deepEqual(whoRuns('alice', 0, 'head', HINT), { user: 'alice' });
  t.throws(() => whoRuns(undefined, 0, 'head', HINT), {
    code: 'PLUMP_DENIED',
    message: /root's programs stay at home/,
  });
  t.is(whoRuns(undefined, 1000, 'head', HINT), 'caller');
});

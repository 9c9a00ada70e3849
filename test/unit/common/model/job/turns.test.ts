// The order in which batches get their turns.
import test from 'ava';
import { Turns } from '#runtime/common/model/job/turns.ts';

function turnsOf(items: string): Turns<string> {
  const turns = new Turns<string>();
  for (const item of items.split(' ')) turns.add(item, item[0]);
  return turns;
}

test('groups take turns, and each keeps its order', (t) => {
  t.is([...turnsOf('a1 a2 a3 b1 c1 b2')].join(' '), 'a1 b1 c1 a2 b2 a3');
});

test('a new group goes ahead of one that has had a turn, and a withdrawal uses no turn', (t) => {
  const turns = turnsOf('a1 a2 a3');
  turns.take('a1');
  for (const item of ['b1', 'b2', 'b3']) turns.add(item, 'b');
  turns.delete('b1');
  t.is([...turns].join(' '), 'b2 a2 b3 a3');
  turns.take('b2');
  t.is([...turns].join(' '), 'a2 b3 a3');
});

test('a stream of new groups does not starve an old one', (t) => {
  const turns = turnsOf('a1 a2 a3 a4');
  let arrivals = 0;
  const served = Array.from({ length: 12 }, () => {
    while (turns.size < 7) turns.add(`new${++arrivals}`, `${arrivals}`);
    const [next] = turns;
    turns.take(next);
    return next;
  });
  t.true(served.includes('a3'), served.join());
});

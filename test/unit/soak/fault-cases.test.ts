// Tests the coverage of the fault table and its grouping into rounds.
import test from 'ava';
import { isOwnBlow } from '../../helpers/jobs/faulty-move/trial.ts';
import { allCases, type Case, runsNatively, shuffled } from '../../soak/faults/cases.ts';
import { groupIntoRounds } from '../../soak/faults/rounds.ts';

const cases = allCases();
const named = (name: string): Case => {
  const found = cases.find((faultCase) => faultCase.name === name);
  if (found === undefined) throw new Error(`there is no case '${name}'`);
  return found;
};

test('fault case names are unique', (t) => {
  t.is(new Set(cases.map(({ name }) => name)).size, cases.length);
});

test('the table has agent kills, power cuts and link cuts before and after every migration request', (t) => {
  const steps = [
    'reserve',
    'prepare',
    'link',
    'receiveShim',
    'precopy',
    'receiveRound',
    'quiet',
    'dump',
    'receiveMemory',
    'send',
    'receive',
    'restore',
    'discard',
    'go',
  ];
  const phases = [...steps.map((step) => `host.${step}`), 'abort host.discard', 'abort host.resume'];
  const faults = [
    ...['head', 'n1', 'n2'].flatMap((machine) => [`agent ${machine}`, `power ${machine}`]),
    ...['n1-n2', 'head-n1', 'head-n2'].map((pair) => `cut ${pair} 20 s`),
  ];
  for (const phase of phases)
    for (const fault of faults)
      for (const moment of ['', '.done']) t.truthy(named(`${phase}${moment}: ${fault}`), `${phase} ${fault}`);
});

test('a case allows a lost job only if its owner, its home or its dumping CRIU fails', (t) => {
  const fate = (name: string) => named(name).fate;
  t.deepEqual(fate('host.restore.done: power n1'), { mayBeLost: 'n1' });
  t.is(fate('host.restore.done: power n2'), 'whole');
  t.is(fate('host.discard: power n1'), 'whole');
  t.deepEqual(fate('host.discard: power n2'), { mayBeLost: 'n2' });
  t.deepEqual(fate('host.go.done: power n2'), { mayBeLost: 'n2' });
  t.is(fate('abort host.discard: power n2'), 'whole');
  t.deepEqual(fate('abort host.resume: power n1'), { mayBeLost: 'n1' });
  t.is(fate('host.dump: power head'), 'ends with home');
  t.is(fate('away: reboot head'), 'ends with home');
  t.deepEqual(fate('away: cut n1 90 s'), { lost: 'n1' });
  t.deepEqual(fate('host.dump: criu n1 0.3 s'), { mayBeLost: 'n1' });
  const others = cases.filter(({ name }) => !name.includes(': criu n1 '));
  const mayBeGone = others.filter((faultCase) => faultCase.fate !== 'whole');
  t.true(mayBeGone.every(({ blow, name }) => ['power', 'reboot'].includes(blow.kind) || name === 'away: cut n1 90 s'));
});

test('only the cut that is meant to end a job exceeds its lost-ttl', (t) => {
  const withLongTtl = cases.filter(({ options, blow }) => blow.kind === 'cut' && options === '--lost-ttl 20m');
  t.is(withLongTtl.length, cases.filter(({ blow }) => blow.kind === 'cut').length - 1);
  t.is(named('away: cut n1 90 s').options, '--lost-ttl 30s');
});

test('an agent kills itself at its fault point, and pauses for any other fault', (t) => {
  t.true(isOwnBlow(named('host.dump: agent n1')));
  const others = ['agent head', 'relay n1', 'power n1', 'criu n1 0.3 s', 'cut n1-n2 20 s'];
  for (const name of [...others.map((fault) => `host.dump: ${fault}`), 'away: agent n1'])
    t.false(isOwnBlow(named(name)), name);
});

test('a native lab runs every case except those of pre-copy and of full memory', (t) => {
  for (const faultCase of cases)
    t.is(runsNatively(faultCase), !/precopy|receiveRound|full memory/.test(faultCase.name), faultCase.name);
});

test('shuffling depends only on the seed and keeps every case', (t) => {
  const names = (seed: number) => shuffled(cases, seed).map(({ name }) => name);
  t.deepEqual(names(7), names(7));
  t.notDeepEqual(names(7), names(8));
  t.deepEqual(names(7).toSorted(), cases.map(({ name }) => name).toSorted());
});

test('rounds cover every case, with up to three cases of one fault in table order', (t) => {
  const rounds = groupIntoRounds(cases);
  const names = (all: readonly Case[]) => all.map(({ name }) => name).toSorted();
  t.deepEqual(names(rounds.flat()), names(cases));
  for (const round of rounds) {
    t.true(round.length > 0 && round.length <= 3);
    t.deepEqual(
      round.map((faultCase) => cases.indexOf(faultCase)),
      round.map((faultCase) => cases.indexOf(faultCase)).toSorted((a, b) => a - b),
    );
    for (const { blow, options } of round) t.deepEqual([blow, options], [round[0]?.blow, round[0]?.options]);
  }
});

test('a case whose migration cannot pause beside others runs alone', (t) => {
  const alone = groupIntoRounds(cases).filter(({ length }) => length === 1);
  const names = new Set(alone.flat().map(({ name }) => name));
  for (const name of ['host.restore: criu n2 0.5 s', 'away: agent n1', 'before: full run n2'])
    t.true(names.has(name), name);
});

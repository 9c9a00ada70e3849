// Tests the seeded plan of `plumpos soak migrate`.
import test from 'ava';
import { KINDS } from '../../soak/migrate/kinds.ts';
import { NATIVE } from '../../soak/migrate/pace.ts';
import { faultsOf, jobsOf, movesOf, type PlannedFault, type Setting } from '../../soak/migrate/plan.ts';

const MEMBERS = ['head', 'n1', 'n2'];

function setting(seed: number): Setting {
  return { stage: { home: 'head', nodes: ['n1', 'n2'], slots: 5 }, pace: NATIVE, seed };
}

function faultsWithin(moves: number, seed: number): PlannedFault[] {
  const series = (['kills', 'outages'] as const).map((name) => faultsOf(name, setting(seed)).take(moves).toArray());
  return series.flat().filter(({ afterMoves }) => afterMoves < moves);
}

function distinct(values: readonly unknown[]): string[] {
  return [...new Set(values.map(String))].toSorted();
}

test('the plan repeats for the same seed, and differs for another seed or slot', (t) => {
  t.deepEqual(faultsWithin(500, 7), faultsWithin(500, 7));
  t.notDeepEqual(faultsWithin(500, 7), faultsWithin(500, 8));
  const kinds = (slot: number, seed: number) => [...jobsOf(slot, setting(seed)).take(50)].map(({ kind }) => kind);
  const moves = (slot: number, seed: number) => [...movesOf(slot, setting(seed)).take(50)];
  for (const planOf of [kinds, moves]) {
    t.deepEqual(planOf(2, 7), planOf(2, 7));
    t.notDeepEqual(planOf(2, 7), planOf(3, 7));
    t.notDeepEqual(planOf(2, 7), planOf(2, 8));
  }
});

test('10,000 moves come with more than 500 faults, of every kind and on every member', (t) => {
  const faults = faultsWithin(10_000, 1).map(({ fault }) => fault);
  t.true(faults.length > 500, `${faults.length} faults`);
  const members = (kind: string) => distinct(faults.filter((fault) => fault.kind === kind).map(({ member }) => member));
  for (const kind of ['agent', 'relay', 'dumpingCriu', 'restoringCriu']) t.deepEqual(members(kind), MEMBERS, kind);
  t.deepEqual(members('power'), ['n1', 'n2']);
  t.deepEqual(members('homePower'), ['head']);
  const cuts = faults.filter((fault) => fault.kind === 'cut');
  t.deepEqual(distinct(cuts.map(({ other }) => other)), [...MEMBERS, 'undefined']);
  t.false(cuts.some(({ member, other }) => member === other));
});

test('planned jobs have unique ids and cover all kinds, and those with a lock start away from home', (t) => {
  const jobs = [0, 1, 2].flatMap((slot) => jobsOf(slot, setting(3)).take(100).toArray());
  t.is(new Set(jobs.map(({ id }) => id)).size, jobs.length);
  t.deepEqual(distinct(jobs.map(({ kind }) => kind)), Object.keys(KINDS).toSorted());
  t.deepEqual(distinct(jobs.filter(({ kind }) => KINDS[kind].locks).map(({ where }) => where)), ['--now --not head']);
});

test('a run with checkpoints has only jobs that can be resumed', (t) => {
  t.true(
    jobsOf(0, setting(3), true)
      .take(100)
      .every(({ kind }) => KINDS[kind].isResumable),
  );
});

test('each move offers every member as a target, and each member comes first in some', (t) => {
  const moves = movesOf(0, setting(3)).take(100).toArray();
  for (const { targets } of moves) t.deepEqual(targets.toSorted(), MEMBERS);
  t.deepEqual(distinct(moves.map(({ targets }) => targets[0])), MEMBERS);
});

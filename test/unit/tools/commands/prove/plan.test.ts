import test from 'ava';
import {
  checkKnobs,
  type ClusterViews,
  idealSeconds,
  planOf as planOfViews,
  remarksOf,
} from '#runtime/tools/commands/prove/plan.ts';

const row = (name: string, change: object = {}) =>
  ({ name, overlay: `fd00::${name}`, state: 'alive', self: false, cpus: 1, speed: 10_000, ...change }) as const;
const planOf = (nodes: ClusterViews['nodes'], places: ClusterViews['places'], perCpu: number) =>
  planOfViews({ nodes, places }, perCpu);
const open = (...names: string[]) => names.map((name) => ({ overlay: `fd00::${name}` }));
const names = (machines: readonly { readonly name: string }[]) => machines.map(({ name }) => name);

test('two single-CPU PCs get two loops and an expected speed-up of 2', (t) => {
  const plan = planOf([row('n1', { self: true }), row('n2', { speed: 9700 })], open('n1', 'n2'), 1);
  t.like(plan, { loops: 2, expected: 2, many: 2 });
  t.deepEqual(names(plan.byHand), ['n1', 'n2']);
  t.deepEqual(remarksOf(plan), []);
});

test('the plan uses only living members that take guests, fastest first', (t) => {
  const nodes = [
    row('head', { self: true }),
    row('head2'),
    row('n1', { speed: 8000, cpus: 2 }),
    row('n2', { state: 'dead' }),
    row('n3'),
  ];
  const plan = planOf(nodes, [{ overlay: 'fd00::head2', closed: 'takes no guests' }, ...open('n1', 'n2', 'n3')], 2);
  t.deepEqual(names(plan.others), ['n3', 'n1']);
  t.deepEqual(names(plan.byHand), ['head', 'n3']);
  t.is(plan.many, 8);
});

test('a multi-CPU home gets one loop per CPU, plus one per contributed CPU', (t) => {
  const plan = planOf([row('big', { self: true, cpus: 4 }), row('n1'), row('n2')], open('n1', 'n2'), 1);
  t.like(plan, { loops: 6, expected: 1.5 });
  t.deepEqual(names(plan.byHand), ['big', 'big', 'big', 'big', 'n1', 'n2']);
  t.regex(remarksOf(plan).join('\n'), /big has 4 CPUs: 6 loops/);
});

test('a slow second PC lowers the expected speed-up and is noted', (t) => {
  const plan = (speed: number) => planOf([row('n1', { self: true }), row('n2', { speed })], open('n2'), 1);
  t.is(plan(8000).expected, 1.6);
  t.regex(remarksOf(plan(8000)).join(), /not equally fast \(n1 10000, n2 8000\): the ceiling can be 1\.60 at best/);
  t.regex(remarksOf(plan(4000)).join(), /n2 is so slow that moving there gains nothing/);
});

test('a member that is alone or has automatic migration disabled is refused with a hint', (t) => {
  const alone = () => planOf([row('n1', { self: true })], open('n1'), 1);
  t.throws(alone, { code: 'PLUMP_REFUSED', message: /no other member takes guests/ });
  t.notThrows(() => checkKnobs({ stay: false, block: true }));
  for (const [knob, command] of [
    ['stay', 'sudo plumpos ctl nostay'],
    ['lstay', 'sudo plumpos ctl nolstay'],
    ['brought', 'sudo plumpos ctl nolstay'],
    ['quiet', 'sudo plumpos ctl noquiet'],
  ] as const)
    t.like(
      t.throws(() => checkKnobs({ [knob]: true })),
      { code: 'PLUMP_REFUSED', hint: command },
    );
});

test('an unknown speed defaults to the speed of home', (t) => {
  const nodes = [row('n1', { self: true, speed: 5000 }), row('n2', { speed: undefined }), row('n3', { speed: 7000 })];
  const { others } = planOf(nodes, [], 1);
  t.deepEqual(
    others.map(({ name, speed }) => [name, speed]),
    [
      ['n3', 7000],
      ['n2', 5000],
    ],
  );
});

test('the ideal time divides the work by the total speed, but is at least one loop on the fastest CPU', (t) => {
  const machine = (name: string, speed: number) => ({ name, overlay: name, cpus: 1, speed });
  const home = machine('n1', 10_000);
  t.is(idealSeconds({ home, others: [machine('n2', 5000)] }, 3, 100), 200);
  t.is(idealSeconds({ home, others: [machine('n2', 20_000)] }, 1, 100), 50);
});

test('32-bit members take no part, and the report or the refusal says so', (t) => {
  const [home, old] = [row('n1', { self: true }), row('old', { abi: 'i386' })];
  const plan = planOf([home, row('n2'), old], open('n1', 'n2', 'old'), 1);
  t.deepEqual(names(plan.others), ['n2']);
  t.deepEqual(remarksOf(plan), ['32-bit members are left out, because jobs do not migrate to them: old']);
  t.throws(() => planOf([home, old], open('n1', 'old'), 1), { message: /32-bit members are left out.*: old$/ });
  t.throws(() => planOf([{ ...old, self: true }, row('n2')], [], 1), { message: /this machine is a 32-bit PC/ });
});

// Which members take part in `plumpos stress`, and with how many jobs.
import test from 'ava';
import { planStress } from '#runtime/tools/commands/stress/plan.ts';
import { workloadsFor } from '#runtime/tools/commands/stress/workloads.ts';
import { stressNode, stressPlan } from '../../../../helpers/tools/stress-plan.ts';

test('home comes first and then the fastest member, and the notes name those that are left out', (t) => {
  const nodes = [
    stressNode(2, { speed: 5000, cpus: 2, freeMB: 800 }),
    stressNode(1, { speed: 1000, freeMB: 4000 }),
    stressNode(3, { freeMB: 4000 }),
    stressNode(4, { abi: 'i386' }),
    stressNode(5, { state: 'dead' }),
    stressNode(6),
  ];
  const plan = planStress(nodes, [{ overlay: stressNode(6).overlay, closed: 'blocked' }], 200);
  t.deepEqual(
    plan.members.map(({ name, jobs }) => `${name} ${jobs}`),
    ['n1 1', 'n3 1', 'n2 2'],
  );
  t.like(plan, { sizes: [1, 2, 3], memoryMB: 50 });
  t.deepEqual(plan.notes, [
    'n4 took no part, because it is a 32-bit PC.',
    'n5 took no part, because it is dead.',
    'n6 took no part, because it takes no guests.',
  ]);
});

test("a large cluster is measured at six sizes, and stays within home's job limit", (t) => {
  const plan = stressPlan(...Array.from({ length: 41 }, (_, i) => stressNode(i + 1, { cpus: 8 })));
  t.deepEqual(plan.sizes, [1, 9, 17, 25, 33, 41]);
  t.true(plan.members.every(({ jobs }) => jobs === 3));
  t.regex(plan.notes.join(), /limited to 200 jobs/);
});

test('the test is refused where no job could migrate', (t) => {
  t.throws(() => stressPlan(stressNode(1), stressNode(2, { abi: 'i386' })), {
    message: /no other member takes guests, and 32-bit members are left out/,
  });
  t.throws(() => stressPlan(stressNode(1, { abi: 'i386' }), stressNode(2)), { message: /jobs cannot migrate/ });
  t.throws(() => planStress([stressNode(1), stressNode(2)], [], 6), { message: /limit of 6 jobs/ });
});

test('files are copied through the scratch directories of nodes, and not at all among heads', (t) => {
  const plan = stressPlan(stressNode(1, { kind: 'head' }), stressNode(2), stressNode(3));
  const files = workloadsFor(plan).workloads.find(({ name }) => name === 'files');
  t.deepEqual(files?.directories?.(plan, 'job', 1), ['/tmp/job', '/mfs/2/scratch/job-1', '/mfs/3/scratch/job-2']);
  const heads = workloadsFor(stressPlan(stressNode(1, { kind: 'head' }), stressNode(2, { kind: 'head' })));
  t.false(heads.workloads.some(({ name }) => name === 'files'));
  t.regex(heads.notes.join(), /No files were copied/);
});

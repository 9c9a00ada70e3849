import test from 'ava';
import { coreLayout, kindsOfCores, measuredSpeed, REFERENCE } from '#runtime/policy/balance/core/speed/calibration.ts';
import type { LogicalCpu, Rates } from '#runtime/common/model/cpu/speed.ts';

const singleCore = [{ cpus: [0], count: 1 }];
const times = (integer: number, float = integer): Rates => ({
  integer: REFERENCE.integer * integer,
  float: REFERENCE.float * float,
});
const cpu = (number: number, siblings: readonly number[], maxKHz = 0): LogicalCpu => ({
  cpu: number,
  siblings,
  maxKHz,
});
/** Returns CPUs in which N and N + `cores` are siblings, as on most PCs. */
const smt = (cores: number) =>
  Array.from({ length: 2 * cores }, (_, n) => cpu(n, [n % cores, (n % cores) + cores], 3_000_000));

test('speed is the geometric mean of the integer and floating-point rates, with 10000 as the reference', (t) => {
  t.like(measuredSpeed(singleCore, [{ alone: times(1) }]), {
    speed: 10_000,
    integer: 10_000,
    float: 10_000,
    alone: 10_000,
  });
  t.like(measuredSpeed(singleCore, [{ alone: times(2, 0.5) }]), { speed: 10_000, integer: 20_000, float: 5000 });
  t.is(measuredSpeed(singleCore, [{ alone: times(0.25) }]).speed, 2500);
});

test('the speed of an SMT CPU is its speed with busy siblings, and its speed alone is also reported', (t) => {
  const speed = measuredSpeed([{ cpus: [0, 4], count: 8 }], [{ alone: times(1.2), shared: times(0.7) }]);
  t.deepEqual(speed, { speed: 7000, integer: 7000, float: 7000, alone: 12_000 });
});

test('the speed of a machine with unequal cores is the mean over all its CPUs', (t) => {
  const kinds = [
    { cpus: [8], count: 8 },
    { cpus: [0, 1], count: 4 },
  ];
  const rates = [{ alone: times(0.5) }, { alone: times(2), shared: times(1.1) }];
  t.like(measuredSpeed(kinds, rates), { speed: 7000, alone: 10_000 });
});

test('speed is clamped to the range that a load message can carry', (t) => {
  t.is(measuredSpeed(singleCore, [{ alone: { integer: 1, float: 1 } }]).speed, 10);
  t.is(measuredSpeed(singleCore, [{ alone: times(50) }]).speed, 65_535);
});

test('one core of each kind is measured, avoiding the core that handles interrupts', (t) => {
  t.deepEqual(kindsOfCores([cpu(0, [0]), cpu(1, [1])]), [{ cpus: [1], count: 2 }]);
  t.deepEqual(kindsOfCores(smt(4)), [{ cpus: [3, 7], count: 8 }]);
  const hybrid = [...smt(2), cpu(4, [4], 2_000_000), cpu(5, [5], 2_000_000), cpu(6, [6], 2_000_000)];
  t.deepEqual(kindsOfCores(hybrid), [
    { cpus: [1, 3], count: 4 },
    { cpus: [6], count: 3 },
  ]);
});

test('siblings outside the affinity mask are ignored, and at most four kinds of cores are measured', (t) => {
  t.deepEqual(kindsOfCores([cpu(2, [0, 2])]), [{ cpus: [2], count: 1 }]);
  const many = Array.from({ length: 9 }, (_, n) => cpu(n, [n], 1_000_000 * 1.5 ** n));
  t.is(kindsOfCores(many).length, 4);
});

test('the layout tells fast cores from efficiency cores, and is missing if all CPUs are alike', (t) => {
  const kinds = [
    { cpus: [8], count: 8 },
    { cpus: [0, 1], count: 4 },
  ];
  t.deepEqual(coreLayout(kinds, [{ alone: times(0.5) }, { alone: times(2), shared: times(1.1) }]), {
    cores: 10,
    fastCores: 2,
    fastPercent: 286,
    slowPercent: 71,
  });
  t.is(coreLayout([...singleCore, ...singleCore], [{ alone: times(1) }, { alone: times(0.95) }]), undefined);
});

test('an impossible measurement of SMT is bounded, and a missing one is taken as typical', (t) => {
  const kinds = kindsOfCores(smt(4));
  const percents = [0.5, 5].map((alone) => coreLayout(kinds, [{ alone: times(alone), shared: times(1) }])?.fastPercent);
  t.deepEqual([...percents, coreLayout(kinds)?.fastPercent], [100, 200, 160]);
});

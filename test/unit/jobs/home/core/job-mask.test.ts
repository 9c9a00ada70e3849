// The masks of `--only` and `--not`.
import test from 'ava';
import { checkMask, maskAllows, maskOf, maskOfBatch, maskOfNames, maskText } from '#runtime/jobs/home/core/job-mask.ts';
import { NO_MASK } from '#runtime/common/model/job/job-mask.ts';
import { memberEntry } from '../../../../helpers/network/member-room.ts';

const members = [
  { number: 1, name: 'head', state: 'alive' },
  { number: 2, name: 'n1', state: 'alive' },
  { number: 3, name: 'n2', state: 'dead' },
] as const;

test('a mask either allows or excludes the members that it lists', (t) => {
  const allowed = (mask: Parameters<typeof maskAllows>[0]) =>
    [1, 2, 3, undefined].map((number) => maskAllows(mask, number));
  t.deepEqual(allowed(undefined), [true, true, true, true]);
  t.deepEqual(allowed(NO_MASK), [true, true, true, true]);
  t.deepEqual(allowed(maskOf([2], undefined)), [false, true, false, false]);
  t.deepEqual(allowed(maskOf(undefined, [2])), [true, false, true, true]);
  t.deepEqual(maskOf([2, 3, 2], [3]), { filter: true, allow: true, nodes: [2] });
  t.deepEqual(allowed({ ...maskOf([2], undefined), filter: false }), [true, true, true, true]);
});

test('a mask that allows no living member is refused', (t) => {
  checkMask(NO_MASK, []);
  checkMask(maskOf([2], undefined), members);
  for (const [only, not, message] of [
    [[3], undefined, '--only n2 leaves no member that the job may be on'],
    [[2], [2], '--only nobody leaves no member that the job may be on'],
    [undefined, [1, 2, 0x0a05], '--not head,n1,0x0a05 leaves no member that the job may be on'],
  ] as const)
    t.throws(() => checkMask(maskOf(only, not), members), { code: 'PLUMP_USAGE', message });
  t.is(maskText(NO_MASK, members), '');
});

test('--not that excludes all of --only is refused with the names as typed', (t) => {
  const views = members.map((member) => ({
    ...memberEntry(member.number),
    ...member,
    addresses: [],
    self: false,
    silentMs: 0,
  }));
  t.deepEqual(maskOfNames(views, { only: ['head', 'n1'], not: ['n1'] }).nodes, [1]);
  t.throws(() => maskOfNames(views, { only: ['n1'], not: ['head', '0x0002'] }), {
    code: 'PLUMP_USAGE',
    message: '--only n1 --not head,0x0002 leaves no member that the job may be on',
  });
});

test('a batch goes on while a member that it names is off, and an excluded one stays excluded when it returns', (t) => {
  const views = [0, 1, 2].map((index) => ({
    ...memberEntry(index),
    name: `pc${index}`,
    state: 'alive' as const,
    addresses: [],
    self: false,
    silentMs: 0,
  }));
  const allowed = (names: Parameters<typeof maskOfBatch>[1]) =>
    views.map(({ number }) => maskAllows(maskOfBatch(views.slice(0, 2), names), number));
  t.deepEqual(allowed({}), [true, true, true]);
  t.deepEqual(allowed({ only: ['pc1', 'pc2'] }), [false, true, false]);
  t.deepEqual(allowed({ not: ['pc0', 'pc2'] }), [false, true, false]);
  t.throws(() => allowed({ only: ['pc2'] }), { message: /no member is called 'pc2'/ });
});

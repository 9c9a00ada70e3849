// Tests the texts of the `members` check in `plumpos status`.
import test from 'ava';
import type { MemberState, NodeView } from '#runtime/common/model/member/member.ts';
import { membersCheck } from '#runtime/network/membership/members-check.ts';

const self = { self: true, state: 'alive', name: 'n1' };
const other = (name: string, state: MemberState, silentMs = 0) => ({
  self: false,
  name,
  state,
  silentMs,
  image: 'old',
});
const checkText = (...others: object[]) => {
  const { ok, text } = membersCheck([self, ...others] as NodeView[]);
  return `${ok ? 'ok' : 'NO'} ${text}`;
};

test('status says whether the other members answer, and which do not', (t) => {
  t.is(checkText(), 'ok no other member is known');
  t.is(checkText(other('n2', 'alive'), other('n3', 'alive')), 'ok 2 of 2 others answer');
  t.is(checkText(other('n2', 'alive'), other('n3', 'dead', 40_000)), 'ok 1 of 2 others answer, not n3 (silent 40 s)');
});

test('a member that was cut off says that nobody answers any more', (t) => {
  t.regex(
    checkText(other('n2', 'dead', 14_000), other('n3', 'suspect', 6000)),
    /^NO nobody answers any more, not n2 \(silent 14 s\), n3 \(silent 6 s\): this member is cut off/,
  );
});

test('a member that left gracefully is not reported as missing', (t) => {
  t.is(checkText(other('n2', 'left', 9000)), 'ok no other member is known');
});

test('the check says what to do when all other members run another version', (t) => {
  t.regex(checkText(other('n2', 'incompatible')), /^NO .*n2 \(image old\): boot all from one medium/);
});

// Tests which member a name on the command line refers to.
import test from 'ava';
import { findNode } from '#runtime/common/model/member/find-node.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';

const member = (number: number, mac: string, booted: number) =>
  ({ name: 'n1', number, macs: [mac], booted, state: 'alive', addresses: [], id: '' }) as unknown as NodeView;

test('a machine that has just rebooted is found while its old entry still counts as alive', (t) => {
  t.is(findNode([member(1, 'a', 100), member(2, 'a', 200)], 'n1').number, 2);
});

test('two machines with the same name are not confused', (t) => {
  t.throws(() => findNode([member(1, 'a', 100), member(2, 'b', 200)], 'n1'), { message: "2 members are called 'n1'" });
});

// The list of members after machines have rebooted.
import test from 'ava';
import { withoutPredecessors } from '#runtime/common/model/member/member.ts';

test('a rebooted machine is listed once, and one that died or left stays listed', (t) => {
  const member = (name: string, state: 'alive' | 'dead' | 'left', mac: string, id = name) => ({
    id,
    name,
    state,
    macs: [mac],
  });
  const members = [
    member('n1', 'left', '02:01', 'n1 before'),
    member('n1', 'alive', '02:01'),
    member('n2', 'dead', '02:02', 'n2 before'),
    member('n2', 'alive', '02:02'),
    member('n3', 'dead', '02:01'),
    { id: 'n4', name: 'n4', state: 'left' as const, macs: [] },
  ];
  t.deepEqual(
    withoutPredecessors(members).map(({ id }) => id),
    ['n1', 'n2', 'n3', 'n4'],
  );
});

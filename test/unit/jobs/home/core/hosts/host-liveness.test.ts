// How a home recognises members that have rebooted or left, also across agent restarts.
import test from 'ava';
import { HostLiveness, type MemberMemory } from '#runtime/jobs/home/core/hosts/host-liveness.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { RememberedMembers } from '../../../../../helpers/jobs/move-room/remembered-members.ts';
import { VirtualClock } from '../../../../../helpers/common/virtual-clock.ts';

function view(overlay: string, booted: number, state: NodeView['state'] = 'alive'): NodeView {
  return { name: 'n1', overlay, macs: ['52:54:00:00:00:01'], booted, state } as unknown as NodeView;
}

const liveness = (memory: MemberMemory) => new HostLiveness(new VirtualClock(), memory);

test('a restarted agent recognises a rebooted member by its MAC addresses', (t) => {
  const memory = new RememberedMembers();
  liveness(memory).see([view('old', 1)]);
  const later = liveness(memory);
  t.is(later.statusOf('old'), 'there', 'no other member has its MAC addresses yet');
  later.see([view('new', 2)]);
  t.is(later.statusOf('old'), 'rebooted');
  t.is(later.statusOf('new'), 'there');
  t.is(later.name('old'), 'n1');
});

test('a member that has left is remembered as such until it returns', (t) => {
  const memory = new RememberedMembers();
  liveness(memory).see([view('one', 1, 'left')]);
  const later = liveness(memory);
  t.is(later.statusOf('one'), 'left');
  later.see([view('one', 1)]);
  t.is(later.statusOf('one'), 'there');
});

test('an unchanged member list is not saved again', (t) => {
  const memory = new RememberedMembers();
  const all = liveness(memory);
  for (let i = 0; i < 3; i++) all.see([view('one', 1)]);
  t.is(memory.writes, 1);
});

test('a member that has only just joined is called by its name', (t) => {
  const current = () => [{ overlay: 'fd00::1', name: 'n1' } as NodeView];
  const named = new HostLiveness(new VirtualClock(), { load: () => new Map(), save: () => {} }, current);
  t.deepEqual([named.name('fd00::1'), named.name('fd00::2')], ['n1', 'fd00::2']);
});

import test from 'ava';
import { cpuKind } from '#runtime/common/model/cpu/cpu-rules.ts';
import { overlayAddress, overlayBits } from '#runtime/common/model/net/overlay-address.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { MemberBook } from '#runtime/policy/balance/member-book.ts';
import { memberEntry } from '../../../helpers/network/member-room.ts';

function view(index: number, patch: Partial<NodeView> = {}): NodeView {
  return { ...memberEntry(index), state: 'alive', addresses: [], self: index === 0, silentMs: 0, ...patch };
}

test('the bits after the address prefix identify a member in every IPv6 notation', (t) => {
  t.is(overlayBits('fd12:3456:789a:0:1:2:3:4'), 0x0001_0002_0003_0004n);
  t.is(overlayBits('fd12:3456:789a:0:abcd::12'), 0xabcd_0000_0000_0012n);
  t.is(overlayBits('fd12:3456:789a::12:3:4'), 0x0000_0012_0003_0004n);
  const address = overlayAddress('fd12:3456:789a:0', Buffer.alloc(32, 7).toString('base64'));
  t.is(overlayBits(address).toString(16).length, 16, address);
});

test('live members have handles, and a member that is gone is reported once', (t) => {
  const book = new MemberBook('fd00::1');
  t.deepEqual(book.update([view(0), view(1), view(2, { state: 'suspect' }), view(3, { state: 'dead' })]), []);
  const n1 = book.at('fd00::2') as number;
  t.is(book.handleOf(book.idOf(n1)), n1);
  t.is(
    book.random(() => 0.99),
    n1,
    'a suspect member is not chosen',
  );
  t.is(book.at('fd00::4'), undefined);
  t.deepEqual(book.update([view(0), view(1, { state: 'left' })]), [n1, book.self + 2]);
  t.deepEqual(book.update([view(0), view(1, { state: 'left' })]), []);
  t.false(book.isMember(n1));
  t.is(book.handleOf(2n), undefined);
  t.is(
    book.random(() => 0),
    undefined,
  );
});

test('the balancer chooses members with a CRIU that works there, apart from the kinds of CPU that home rules out', (t) => {
  const avx = { xsave: { mask: 0x7, bytes: 832 }, criu: '4.1.1' };
  const levelled = { ...avx, xsaveDisabled: 0x218 };
  const larger = { xsave: { mask: 0x21f, bytes: 2696 } };
  const views = [avx, larger, levelled, { ...levelled, criu: '3.17.1' }, { criu: '' }].map((cpu, index) =>
    view(index, cpu),
  );
  const book = new MemberBook('fd00::1');
  book.update(views);
  const takers = (avoids?: string[]) => views.map(({ overlay }) => book.takes(book.at(overlay) as number, avoids));
  t.deepEqual(takers(), [true, true, true, false, false]);
  t.deepEqual(takers([cpuKind(view(1, larger))]), [true, false, true, false, false]);
});

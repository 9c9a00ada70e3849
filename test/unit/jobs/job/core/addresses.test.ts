// Allocating the IPv4 addresses of jobs.
import test from 'ava';
import { Addresses, sharesAddress } from '#runtime/jobs/job/core/addresses.ts';

const NONE = new Set<string>();

test("jobs get the free addresses of their home's network in turn", (t) => {
  const addresses = new Addresses();
  t.is(addresses.next(NONE, 3), '240.0.48.1');
  t.is(addresses.next(NONE, 3), '240.0.48.2');
  t.is(addresses.next(new Set(['240.0.48.3']), 3), '240.0.48.4');
});

test('no two homes have an address in common, and none has the broadcast address', (t) => {
  const all = [1, 2, 513, 0xffff].flatMap((home) => {
    const addresses = new Addresses();
    return Array.from({ length: 4094 }, () => addresses.next(NONE, home));
  });
  t.is(new Set(all).size, 4 * 4094);
  t.is(all.at(-1), '255.255.255.254');
});

test('allocation fails when all addresses are in use', (t) => {
  const addresses = new Addresses();
  const all = new Set(Array.from({ length: 4094 }, () => addresses.next(NONE, 1)));
  t.throws(() => addresses.next(all, 1), { code: 'PLUMP_BUSY' });
});

test("a resumed job keeps its address if that is its home's, also one from an earlier release", (t) => {
  t.is(new Addresses().next(NONE, 3, '240.0.63.9'), '240.0.63.9');
  t.is(new Addresses().next(NONE, 259, '198.19.3.9'), '198.19.3.9');
  t.is(new Addresses().next(NONE, 3, '240.0.64.9'), '240.0.48.1');
  t.is(new Addresses().next(new Set(['198.18.3.9']), 3, '198.18.3.9'), '240.0.48.1');
});

test('equal addresses collide only between guests of different homes', (t) => {
  const there = [{ home: 'fd00::1', address: '198.18.1.1' }];
  t.true(sharesAddress({ home: 'fd00::2', address: '198.18.1.1' }, there));
  t.false(sharesAddress({ home: 'fd00::2', address: '198.18.1.2' }, there));
  t.false(sharesAddress({ home: 'fd00::1', address: '198.18.1.1' }, there));
  t.false(sharesAddress({ home: 'fd00::2', address: undefined }, [{ home: 'fd00::1', address: undefined }]));
});

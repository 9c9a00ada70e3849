// Tests the check of a head's own firewall.
import test from 'ava';
import { OwnFirewall } from '#runtime/overlay/own-firewall.ts';
import { VirtualClock } from '../../helpers/virtual-clock.ts';

test('the check names the blocking chain and the command to open it, and clears once that is fixed', async (t) => {
  const clock = new VirtualClock();
  const asked: (readonly number[])[] = [];
  let closed = true;
  const firewall = new OwnFirewall(
    clock,
    () => [1900, 51_821],
    async (ports) => {
      asked.push(ports);
      return closed ? { text: 'the packet filter (filter INPUT) drops', command: 'sudo open-it' } : undefined;
    },
  );
  t.deepEqual(firewall.checks(), []);
  await firewall.look();
  t.regex(firewall.checks()[0]?.text ?? '', /\(filter INPUT\) drops.*: sudo open-it$/);
  closed = false;
  await firewall.look();
  t.is(asked.length, 1, 'a fresh result is reused');
  clock.pass(3000);
  await firewall.look();
  t.deepEqual(firewall.checks(), []);
  t.deepEqual(asked[0], [1900, 51_821], 'the actual WireGuard port is checked');
});

test('a slow firewall query does not block the status', async (t) => {
  const clock = new VirtualClock();
  const firewall = new OwnFirewall(
    clock,
    () => [],
    () => new Promise(() => {}),
  );
  const looked = firewall.look();
  clock.pass(1000);
  await looked;
  t.deepEqual(firewall.checks(), []);
});

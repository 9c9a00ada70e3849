// Tests the network options of `plumpos serve`.
import test from 'ava';
import type { PlumpError } from '#runtime/common/base/errors.ts';
import { chooseInterface, parseMacs, parseRange } from '#runtime/tools/serve/network-choice.ts';

const lan = (name: string, network: string) => ({
  name,
  mac: '52:54:00:00:00:01',
  address: `${network}.1`,
  netmask: '255.255.255.0',
  broadcast: `${network}.255`,
});
const laptop = {
  addressed: [lan('wlan0', '192.168.1'), lan('eth0', '192.168.77')],
  names: ['lo', 'wlan0', 'eth0', 'eth1'],
  likely: ['eth0'],
  addressHint: async (name: string, cidr: string) => `add ${cidr} to ${name}`,
  isWired: (name: string) => name.startsWith('eth'),
};

test('the default is the only wired interface, or the interface of the range', async (t) => {
  t.is((await chooseInterface(laptop, undefined)).name, 'eth0');
  t.is((await chooseInterface(laptop, 'wlan0')).name, 'wlan0');
  t.is((await chooseInterface(laptop, undefined, parseRange('192.168.1.50-192.168.1.60'))).name, 'wlan0');
});

test('an unusable or ambiguous interface is named in the error', async (t) => {
  await t.throwsAsync(chooseInterface(laptop, 'eth9'), { message: "there is no interface 'eth9'" });
  await t.throwsAsync(chooseInterface(laptop, 'eth1'), { message: 'eth1 lacks a cable or an IPv4 address' });
  await t.throwsAsync(chooseInterface({ ...laptop, isWired: () => true }, undefined), { message: /wlan0 or eth0/ });
  for (const range of ['10.0.0.5-10.0.0.9', '192.168.77.50-192.168.78.9', '192.168.77.50-192.168.77.255'])
    await t.throwsAsync(chooseInterface(laptop, 'eth0', parseRange(range)), {
      message: /^eth0 has no cable or no address/,
    });
});

test('the advised address fits the range, and goes to the wired interface that has none', async (t) => {
  const hint = async (likely: string[], range: string) =>
    (await t.throwsAsync<PlumpError>(chooseInterface({ ...laptop, likely }, undefined, parseRange(range)))).hint;
  t.is(await hint(['eth0', 'eth1'], '10.0.0.50-10.0.0.99'), 'add 10.0.0.1/24 to eth1');
  t.is(await hint(['eth0'], '172.16.5.10-172.16.6.200'), 'add 172.16.4.1/22 to eth0');
  t.is(await hint(['eth1', 'eth2'], '10.0.0.50-10.0.0.99'), 'choose eth1 or eth2 with --interface');
  t.is(await hint(['wlan0'], '10.0.0.50-10.0.0.99'), 'plug in the cable');
});

test('ranges and MAC addresses are read as people write them', (t) => {
  for (const text of ['10.0.0.5-10.0.0.9', '10.0.0.5,10.0.0.9', ' 10.0.0.5 - 10.0.0.9'])
    t.deepEqual(parseRange(text), { first: '10.0.0.5', last: '10.0.0.9' });
  for (const text of ['', '10.0.0.0/24', '10.0.0.9-10.0.0.5', '10.0.0.5-9', '10.0.0.5,10.0.0.9,1h'])
    t.throws(() => parseRange(text), { code: 'PLUMP_USAGE' }, text);
  t.deepEqual(
    new Set(parseMacs(['52:54:00:ab:cd:ef, 52-54-00-AB-CD-EF', '5254.00ab.cdef\r\n525400ABCDEF,'])),
    new Set(['52:54:00:ab:cd:ef']),
  );
  for (const text of ['', '52:54:00:ab:cd', '52:54:00:*:*:*'])
    t.throws(() => parseMacs([text]), { code: 'PLUMP_USAGE' }, text);
});

// Tests that a recorded SSDP search cannot be used to find members from another subnet.
import { createSocket } from 'node:dgram';
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { SERVICE } from '#runtime/network/discovery/wire/announcement.ts';
import { openDeviceSocket } from '#runtime/system/linux/net/device-socket.ts';
import { deriveKey } from '#runtime/common/model/derive-key.ts';
import { Lan } from '../../helpers/network/lan.ts';
import { member, OURS } from '../../helpers/network/ssdp-member.ts';
import { announcementLines, signedMessage } from '../../helpers/network/ssdp-message.ts';

const SEARCH = { NT: undefined, NTS: undefined, USN: undefined, ST: SERVICE, MAN: '"ssdp:discover"', MX: '1' };

test('a signed search is answered only if it comes from the same subnet', async (t) => {
  await using lan = await Lan.make();
  await using n1 = await (await member(lan, 'n1', '10.0.0.1/24')).start();
  await n1.host.run('ip', ['route', 'add', 'default', 'dev', 'eth0']);
  const answered = new Set<string>();
  let sequence = 0;
  for (const [name, cidr] of Object.entries({ far: '10.9.0.2/24', near: '10.0.0.2/24' })) {
    const { host } = await member(lan, name, cidr);
    await host.run('ip', ['route', 'add', 'default', 'dev', 'eth0']);
    const socket = createSocket('udp4').on('message', () => answered.add(name));
    t.teardown(() => void socket.close());
    socket.bind({ fd: host.namespace.run(() => openDeviceSocket('eth0', 40_000)) });
    while (!n1.seen.has(name)) {
      const lines = announcementLines({ ...SEARCH, 'X-PLUMP-NAME': name, 'X-PLUMP-SEQ': `AAAAAAAAAAA.${++sequence}` });
      socket.send(
        signedMessage(deriveKey(OURS, 'plumpos ssdp v1'), lines, 'M-SEARCH * HTTP/1.1'),
        1900,
        '239.255.255.250',
      );
      await sleep(1000);
    }
  }
  while (!answered.has('near')) await sleep(20);
  t.deepEqual([...answered], ['near']);
});

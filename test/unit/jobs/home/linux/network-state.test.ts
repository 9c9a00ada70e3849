// Tests on which of its networks a home depends to reach an address.
import test from 'ava';
import { networkState } from '#runtime/jobs/home/linux/network-state.ts';

const nic = (address, netmask, mac = '02:00:00:00:00:05') => [
  { family: 'IPv4', internal: false, address, netmask, mac },
];
const INTERFACES = {
  wlan0: nic('192.168.1.20', '255.255.255.0'),
  eth0: nic('10.77.3.9', '255.255.252.0'),
  docker0: nic('172.17.0.1', '255.255.0.0'),
};
const ROUTES = `Iface Destination Gateway Flags RefCnt Use Metric Mask MTU Window IRTT
wlan0 00000000 0101A8C0 0003 0 0 600 00000000 0 0 0
wlan0 0001A8C0 00000000 0001 0 0 600 00FFFFFF 0 0 0
eth0 00004D0A 00000000 0001 0 0 100 00FCFFFF 0 0 0
eth0 0000580A 01004D0A 0003 0 0 100 0000FFFF 0 0 0`;
const ARP = `IP address HW type Flags HW address Mask Device
192.168.1.1 0x1 0x2 02:00:00:00:00:01 * wlan0
10.77.0.1 0x1 0x0 00:00:00:00:00:00 * eth0`;
const WIFI = { subnet: '192.168.1.0/24', router: '02:00:00:00:00:01' };
const CABLE = { subnet: '10.77.0.0/22', router: undefined };

test('an address depends on its own subnet, or on that of the router which leads to it', (t) => {
  const { towards } = networkState(INTERFACES, ROUTES, ARP);
  t.deepEqual(['10.77.0.4', '10.88.0.4', '203.0.113.4'].map(towards), [[CABLE], [CABLE], [WIFI]]);
});

test('an address behind a VPN depends on the network below the VPN too', (t) => {
  const wg0 = nic('10.8.0.2', '255.255.255.255', '00:00:00:00:00:00');
  const routes = `${ROUTES}\nwg0 0000630A 00000000 0001 0 0 0 0000FFFF 0 0 0`;
  const { towards } = networkState({ ...INTERFACES, wg0 }, routes, ARP);
  t.deepEqual(towards('10.99.0.4'), [{ subnet: '10.8.0.2/32', router: undefined }, WIFI]);
  t.deepEqual(towards('10.88.0.4'), [CABLE]);
});

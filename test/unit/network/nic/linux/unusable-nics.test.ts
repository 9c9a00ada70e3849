// Tests the search for unusable NICs on a sysfs tree made of plain files.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { driverlessNics, unaddressedNics } from '#runtime/network/nic/linux/unusable-nics.ts';

function sysfsWith(t: ExecutionContext, devices: Record<string, Record<string, string>>): string {
  const root = mkdtempSync(path.join(os.tmpdir(), 'plumpos-sysfs-'));
  t.teardown(() => rmSync(root, { recursive: true }));
  for (const [name, files] of Object.entries(devices)) {
    mkdirSync(path.join(root, name));
    for (const [file, text] of Object.entries(files)) writeFileSync(path.join(root, name, file), `${text}\n`);
  }
  return root;
}

test('only a wired NIC with a carrier and no address on or above it is reported as unaddressed', (t) => {
  const plugged = { device: '', carrier: '1' };
  const sysfs = sysfsWith(t, {
    bare: plugged,
    addressed: plugged,
    unplugged: { device: '', carrier: '0' },
    wlan0: { ...plugged, phy80211: '' },
    veth0: { carrier: '1' },
    bonded: { ...plugged, upper_bond0: '' },
    bond0: { carrier: '1', upper_vlan7: '' },
    vlan7: { carrier: '1' },
  });
  t.deepEqual(unaddressedNics(['addressed', 'vlan7'], sysfs), ['bare']);
  t.deepEqual(unaddressedNics(['addressed'], sysfs), ['bare', 'bonded']);
});

test('only Ethernet controllers without a driver are reported, each PCI ID once', (t) => {
  const realtek = { class: '0x020000', vendor: '0x10ec', device: '0x8126' };
  const sysfs = sysfsWith(t, {
    '0000:01:00.0': realtek,
    '0000:02:00.0': realtek,
    '0000:03:00.0': { class: '0x020000', vendor: '0x8086', device: '0x125c', driver: '' },
    '0000:04:00.0': { class: '0x028000', vendor: '0x8086', device: '0x2723' },
  });
  t.deepEqual(driverlessNics(sysfs), ['10ec:8126']);
  t.deepEqual(driverlessNics(path.join(sysfs, 'no-pci-bus')), []);
});

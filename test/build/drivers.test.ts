// Checks that the built image contains a driver for each common wired NIC.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { openTools } from '#builder/host/open-tools.ts';
import type { Manifest } from '#runtime/common/model/manifest.ts';
import { finalFolder } from '../helpers/builder/boots.ts';
import { largeTmp } from '#builder/host/large-tmp.ts';

/** The PCI NIC drivers of Debian's kernel that the image must have, the oldest first. */
const PCI = [
  '3c59x typhoon 8139too 8139cp e100 e1000 ne2k-pci pcnet32 amd8111e tulip dmfe de2104x uli526x winbond-840 xircom_cb via-rhine',
  'via-velocity sis900 sis190 natsemi ns83820 epic100 starfire sundance dl2k hamachi yellowfin sunhme sungem r6040 smsc9420',
  'tg3 b44 bnx2 forcedeth skge sky2 atl1 atl2 atl1c atl1e alx jme e1000e igb igc ixgbe i40e r8169 tehuti vmxnet3',
  'mlx4_core be2net netxen_nic bnxt_en',
  // The CardBus slots of old laptops, which xircom_cb and some 3c59x NICs use.
  'yenta_socket',
].flatMap((line) => line.split(' '));
const USB =
  'asix ax88179_178a r8152 rtl8150 pegasus cdc_ether cdc_ncm rndis_host smsc75xx smsc95xx lan78xx dm9601 mcs7830 aqc111'.split(
    ' ',
  );
const VIRTUAL = ['virtio_net', 'hv_netvsc', 'xen-netfront'];

const directory = mkdtempSync(path.join(largeTmp(), 'plumpos-drivers-'));
test.after.always(() => rmSync(directory, { recursive: true }));

/** Extracts the stock kernel's modules from the ISO under test, and returns their names and depmod's files. */
async function stockModules() {
  const tools = await openTools('image', { env: process.env, notice: () => {} });
  const { kernels } = JSON.parse(readFileSync(path.join(finalFolder, 'manifest.json'), 'utf8')) as Manifest;
  const { name, release } = kernels.find(({ form }) => form === 'stock') ?? { name: 'none', release: '' };
  const squashfs = path.join(directory, 'modules.squashfs');
  const iso = path.join(finalFolder, 'plumpos.iso');
  await tools.run('xorriso', [
    '-osirrox',
    'on',
    '-indev',
    iso,
    '-extract',
    `/plumpos/modules-${name}.squashfs`,
    squashfs,
  ]);
  await tools.run('unsquashfs', ['-quiet', '-no-progress', '-no-xattrs', '-d', path.join(directory, 'tree'), squashfs]);
  const text = (file: string) => readFileSync(path.join(directory, 'tree/usr/lib/modules', release, file), 'utf8');
  const dep = text('modules.dep');
  const names = new Set([...dep.matchAll(/^\S*\/([^/]+)\.ko:/gm)].map(([, module = '']) => module));
  return { names, dep, alias: text('modules.alias') };
}

test('the image has a driver and a modalias for every listed wired NIC', async (t) => {
  const { names, dep, alias } = await stockModules();
  const all = [...PCI, ...USB, ...VIRTUAL];
  t.deepEqual(
    all.filter((name) => !names.has(name)),
    [],
    'these drivers are missing from the image',
  );
  const findable = (name: string) =>
    new RegExp(`^alias (pci|usb|virtio|vmbus|xen):\\S+ ${name.replaceAll('-', '_')}$`, 'm').test(alias);
  t.deepEqual(
    all.filter((name) => !findable(name)),
    [],
    'these drivers have no modalias',
  );
  t.regex(dep, /^\S*\/r8169\.ko:.*\/realtek\.ko/m, 'r8169 needs its PHY driver');
  t.true(names.has('realtek'));
  t.true(names.has('mlx4_en'), 'mlx4_core loads mlx4_en');
});

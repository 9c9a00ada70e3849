// Runs a real dnsmasq with the boot rules of pxe/dnsmasq.conf.example. Needs root.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { finalFolder } from '../../helpers/builder/boots.ts';
import { Dnsmasq } from '../../helpers/network/dnsmasq.ts';
import { Lan } from '../../helpers/network/lan.ts';
import { startLanPc } from '../../helpers/network/lan-pc.ts';

const [BIOS, UEFI] = [0, 7];
const IPXE = { http: 19, tftp: 21, bzImage: 24, pxe: 33, efi: 36 };

/** Uses the example as it is, except for the directory and the options that the helper sets. */
async function startExample(lan: Lan): Promise<Dnsmasq> {
  const server = lan.host('server');
  await server.plug('eth0', 0, '192.168.77.1/24');
  const pxe = path.join(finalFolder, 'pxe');
  const example = readFileSync(path.join(pxe, 'dnsmasq.conf.example'), 'utf8');
  const options = example.match(/^(?!tftp-root|bind-interfaces|port|log-dhcp)\w.*/gm) ?? [];
  return await Dnsmasq.start(server, [...options, `tftp-root=${pxe}`]);
}

test.serial('an iPXE that lacks HTTP or cannot start a kernel gets a boot loader instead of the script', async (t) => {
  await using lan = await Lan.make();
  await using _server = await startExample(lan);
  const client = lan.host('client');
  await client.plug('eth0', 0, '192.168.77.9/24');
  const fixture = path.join(import.meta.dirname, '../../fixtures/ask-boot-file.ts');
  const bootFile = async (...numbers: number[]) =>
    (await client.run(process.execPath, [fixture, ...numbers.map(String)], { timeoutMs: 120_000 })).trim();
  t.is(await bootFile(BIOS), 'undionly.kpxe');
  t.is(await bootFile(BIOS, IPXE.tftp, IPXE.pxe, IPXE.http), 'undionly.kpxe');
  t.is(await bootFile(BIOS, IPXE.tftp, IPXE.bzImage), 'undionly.kpxe');
  t.is(await bootFile(BIOS, IPXE.http, IPXE.bzImage), 'plumpos.ipxe');
  t.is(await bootFile(UEFI), 'shimx64.efi');
  t.is(await bootFile(UEFI, IPXE.tftp, IPXE.efi), 'shimx64.efi');
  t.is(await bootFile(UEFI, IPXE.http, IPXE.efi), 'plumpos.ipxe');
});

test.serial("a complete iPXE, QEMU's boot ROM, gets the script at once", async (t) => {
  await using lan = await Lan.make();
  await using server = await startExample(lan);
  await using _vm = await startLanPc(lan, 'bios', [{ segment: 0, device: 'e1000,bootindex=0' }]);
  await server.waitForLog(/sent \S+\/(vmlinuz|undionly\.kpxe)/);
  t.notRegex(server.log, /undionly/);
});

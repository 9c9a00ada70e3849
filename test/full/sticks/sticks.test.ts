// The image boots from sticks that have its files on FAT, or the ISO as a file on exFAT.
import { mkdtempSync, rmSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { largeTmp } from '#builder/host/large-tmp.ts';
import type { BootRequest } from '#builder/lab/boot-request.ts';
import { finalFolder, withBoot } from '../../helpers/builder/boots.ts';
import { exfatStick, fatStick } from '../../helpers/builder/sticks.ts';

const iso = path.join(finalFolder, 'plumpos.iso');
const directory = mkdtempSync(path.join(largeTmp(), 'plumpos-sticks-'));
const sticks = { fat: '', exfat: '' };

test.before(async () => {
  sticks.fat = await fatStick(iso, mkdtempSync(`${directory}/`));
  sticks.exfat = await exfatStick(iso, mkdtempSync(`${directory}/`));
});
test.after.always(() => rmSync(directory, { recursive: true, force: true }));

/** The stick is attached read-only, and the PC's disk is checked by `withBoot`. */
async function joinsFrom(t: ExecutionContext, request: Partial<BootRequest>, isCopiedToRam: boolean): Promise<void> {
  await withBoot(t, { medium: 'usb', ...request }, async ({ boot, sh }) => {
    const status = await boot.watch.until('joined', AbortSignal.timeout(300_000));
    t.is(status.secureBoot, request.firmware === 'secureboot');
    t.notRegex(await sh('cat /proc/mounts'), /fat rw/);
    t.is(await sh('ls /cdrom/plumpos/id 2>/dev/null || true'), isCopiedToRam ? '' : '/cdrom/plumpos/id');
    const dryRun = 'until plumpos reboot --all --dry-run >/tmp/said 2>&1; do sleep 1; done; cat /tmp/said';
    t.notRegex(await sh(dryRun), /removed/);
    if (!isCopiedToRam) return;
    await boot.vm.qmp.execute('device_del', { id: 'usb0' });
    await sh('while ls /sys/class/block/*/ -d | xargs -n 1 readlink -f | grep -q usb; do sleep 1; done');
    t.regex(await sh(dryRun), /stick that it booted from has been removed/);
  });
}

test('a BIOS PC with 144 MB joins from copied files on FAT32', (t) =>
  joinsFrom(t, { stick: sticks.fat, memoryMB: 144 }, false));

test('a PC with Secure Boot joins from copied files on FAT32', (t) =>
  joinsFrom(t, { stick: sticks.fat, firmware: 'secureboot' }, true));

test('a UEFI PC joins from the ISO as a file on exFAT', (t) =>
  joinsFrom(t, { stick: sticks.exfat, firmware: 'uefi' }, true));

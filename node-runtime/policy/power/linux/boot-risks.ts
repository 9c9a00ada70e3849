// Finds the reasons why this node may not come back after it has shut down.
import { constants, existsSync, readdirSync, readFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { type Clock, sleep } from '../../../common/base/clock.ts';
import { isWiredNic, readLinks } from '../../../system/linux/net/links.ts';
import { readText } from '../../../system/linux/files/read-text.ts';
import { PATHS } from '../../../common/model/paths.ts';
import type { Risk } from '../../../common/model/member/power.ts';
import { wakesOnLan } from '../../../network/nic/linux/ethtool.ts';

/** The drives on which the initrd looks for its medium. */
const DRIVE = /^(sr|sd|vd|nvme|hd|mmcblk)/;
const SECTOR_BYTES = 2048;
/** ECMA-119, 8.4: sector 16 is the primary volume descriptor, with the volume id at byte 40. */
const VOLUME_DESCRIPTOR = /^.CD001.{34}PLUMPOS/s;
/** The initrd leaves the first sector of a FAT or exFAT stick here, which has the serial number of its volume. */
const STICK_SECTOR = `${PATHS.run}/stick-sector`;
/** A drive that is still spinning up after this time has a medium. */
const DRIVE_TIMEOUT_MS = 5000;

export async function bootRisks(clock: Clock): Promise<Risk[]> {
  const commandLine = ` ${readText('/proc/cmdline')}`;
  // Only the loaders of a CD or USB stick find the kernel below /boot.
  const isFromMedium = /\sBOOT_IMAGE=(\(\S*\))?\/boot\//.test(commandLine);
  const hasMedium = () => Promise.race([anyDriveHasMedium(), sleep(clock, DRIVE_TIMEOUT_MS).then(() => true)]);
  const risks: Record<Risk, boolean> = {
    serve: commandLine.includes(' plumpos.admit='),
    medium: isFromMedium && !(await hasMedium()),
    key: existsSync(`${PATHS.run}/secret`),
    address: existsSync(`${PATHS.run}/addresses.json`),
    wake: !readLinks(isWiredNic).some(({ name }) => wakesOnLan(name)),
  };
  return (Object.keys(risks) as Risk[]).filter((risk) => risks[risk]);
}

async function anyDriveHasMedium(): Promise<boolean> {
  const drives = readdirSync('/sys/class/block').filter((name) => DRIVE.test(name));
  return (await Promise.all(drives.map((name) => hasOurVolume(`/dev/${name}`).catch(() => false)))).includes(true);
}

async function hasOurVolume(device: string): Promise<boolean> {
  // Without O_NONBLOCK, opening a CD drive closes its tray.
  const drive = await open(device, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const sector = Buffer.alloc(SECTOR_BYTES);
    const expected = existsSync(STICK_SECTOR) ? readFileSync(STICK_SECTOR) : undefined;
    await drive.read(sector, 0, SECTOR_BYTES, expected ? 0 : 16 * SECTOR_BYTES);
    if (expected && sector.subarray(0, expected.length).equals(expected)) return true;
    return VOLUME_DESCRIPTOR.test(sector.toString('latin1'));
  } finally {
    await drive.close();
  }
}

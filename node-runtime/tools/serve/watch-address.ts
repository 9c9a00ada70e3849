// Notices when the address that `plumpos serve` uses is gone.
import { setTimeout as wait } from 'node:timers/promises';
import { PlumpError } from '../../common/base/errors.ts';
import { type LanInterface, lanInterfaces } from '../../system/linux/net/lan-interfaces.ts';
import { addressHint } from './network-choice.ts';

/** An address comes back within this time after a cable has been plugged in again. */
const GRACE_SECONDS = 10;

/**
 * @param isFixed whether the user has set the address, and no DHCP server
 * @throws PlumpError PLUMP_UNREACHABLE
 */
export async function watchAddress(lan: LanInterface, isFixed: boolean, signal: AbortSignal): Promise<never> {
  const { name, address, netmask } = lan;
  for (let missed = 0; missed < GRACE_SECONDS; ) {
    await wait(1000, undefined, { signal });
    missed = lanInterfaces().some((now) => now.name === name && now.address === address) ? 0 : missed + 1;
  }
  const prefix = netmask.split('.').reduce((bits, byte) => bits + Math.clz32(255 - Number(byte)) - 24, 0);
  throw new PlumpError('PLUMP_UNREACHABLE', `${name} has lost its cable or the address ${address}, so no PC can boot`, {
    hint: isFixed ? await addressHint(name, `${address}/${prefix}`) : 'check the cable, and serve again',
  });
}

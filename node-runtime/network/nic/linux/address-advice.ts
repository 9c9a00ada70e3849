// Suggests the command that gives a head's NIC a lasting address, with or without NetworkManager.
import { existsSync } from 'node:fs';
import { messageOf } from '../../../common/base/errors.ts';
import { shellWord } from '../../../common/base/shell-word.ts';
import { lanInterfaces } from '../../../system/linux/net/lan-interfaces.ts';
import { runCommand } from '../../../system/linux/process/run-command.ts';
import { isLinkLocal } from '../../../common/model/net/ipv4.ts';
import { readAddresses } from './addresses.ts';

const SERVICE = 'org.freedesktop.NetworkManager';
/** NMDeviceState. The states up to `unmanaged` mean that NetworkManager leaves the device alone. */
const STATE = { unmanaged: 10, ipConfig: 70, activated: 100 } as const;
/** The timeouts of runCommand and of D-Bus. Other errors mean that NetworkManager has nothing to do with the NIC. */
const NO_ANSWER = /took longer than|timed out/i;
/** RFC 3927 reserves the first 256 addresses, so no node takes this one. */
const LINK_LOCAL = '169.254.0.1/16';

/** Returns a command that can be pasted. @param cidr the address; without it the NIC gets a link-local one */
export async function addressCommand(nic: string, cidr?: string): Promise<string> {
  const state = await deviceState(nic).catch(() => 0);
  const device = shellWord(nic);
  if (state <= STATE.unmanaged)
    return `sudo ip address add ${cidr ?? LINK_LOCAL} dev ${device} && sudo ip link set dev ${device} up`;
  // A new profile would replace a connection that the owner may need.
  if (state === STATE.activated && lanInterfaces().some(({ name, address }) => name === nic && !isLinkLocal(address))) {
    const profile = `"$(nmcli -e no -g GENERAL.CONNECTION device show ${device})"`;
    return `sudo nmcli connection modify ${profile} +ipv4.addresses ${cidr ?? LINK_LOCAL} && sudo nmcli device reapply ${device}`;
  }
  const profile = shellWord(`plumpos-${nic}-${cidr?.split('/')[0] ?? 'link-local'}`);
  const method = cidr === undefined ? 'link-local' : `manual ipv4.addresses ${cidr}`;
  return `sudo nmcli connection add type ethernet ifname ${device} con-name ${profile} ipv4.method ${method} && sudo nmcli connection up ${profile}`;
}

/**
 * Returns an address that was added by hand while NetworkManager waits for a lease. Its timeout will remove it.
 * @throws PlumpError PLUMP_TOOL if NetworkManager or `ip` does not answer
 */
export async function temporaryAddress(nic: string): Promise<string | undefined> {
  if ((await deviceState(nic)) !== STATE.ipConfig) return undefined;
  const added = (await readAddresses(runCommand, nic)).find(({ leased }) => !leased);
  return added && `${added.address}/${added.prefix}`;
}

/** Returns 0 if NetworkManager does not run or does not know the NIC. */
async function deviceState(nic: string): Promise<number> {
  if (!existsSync('/run/NetworkManager')) return 0;
  // busctl prints the type and then the value, such as `u 100`.
  const ask = async (verb: string, ...args: string[]) =>
    (await runCommand('busctl', ['--auto-start=no', '--', verb, SERVICE, ...args])).slice(2).replace(/["\n]/g, '');
  try {
    const device = await ask('call', '/org/freedesktop/NetworkManager', SERVICE, 'GetDeviceByIpIface', 's', nic);
    return Number(await ask('get-property', device, `${SERVICE}.Device`, 'State'));
  } catch (error) {
    if (NO_ANSWER.test(messageOf(error))) throw error;
    return 0;
  }
}

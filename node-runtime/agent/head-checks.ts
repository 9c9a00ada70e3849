// Checks the parts of a head that its owner manages: the firewall, the addresses and the power supply.
import { readBootRecord } from '../admit/boot-record-socket.ts';
import { lanInterfaces } from '../linux/lan-interfaces.ts';
import { isOnBattery } from '../linux/stay-awake.ts';
import { servePorts } from '../model/boot-ports.ts';
import { lanPorts } from '../model/ports.ts';
import type { Check } from '../model/status.ts';
import { addressCommand, temporaryAddress } from '../nic/linux/address-advice.ts';
import { blockingFirewall } from '../overlay/linux/firewall.ts';
import type { ClusterSession } from './cluster-session.ts';

/** Returns only the checks that fail. A text that has a command ends with it. */
export async function headChecks(
  session: ClusterSession | undefined,
  unaddressed: readonly string[],
): Promise<Check[]> {
  const serving = (await readBootRecord().catch(() => undefined))?.serving;
  const heardOn = (session?.discovery?.stats() ?? [])
    .filter(({ multicastMs, broadcastMs }) => (multicastMs ?? broadcastMs) !== undefined)
    .map(({ nic }) => nic);
  const isUnheard = session?.checks().some(({ name, ok }) => name === 'multicast' && !ok) === true;
  const isNeeded = serving !== undefined || (session?.jobs?.home.away().length ?? 0) > 0;
  const checks = await Promise.all([
    firewallChecks(session?.overlay.self.port, heardOn, serving),
    temporaryAddressChecks(),
    isUnheard ? unaddressedChecks(unaddressed) : [],
  ]);
  return [...checks.flat(), ...(isNeeded && isOnBattery() ? [ON_BATTERY] : [])];
}

const ON_BATTERY: Check = {
  name: 'power',
  ok: false,
  text: 'other PCs depend on this head, but on battery it suspends when its lid is closed: plug it in',
};

async function firewallChecks(
  wireguard: number | undefined,
  heardOn: readonly string[],
  serving: { readonly nic: string; readonly port: number } | undefined,
): Promise<Check[]> {
  const ofPcs = serving && (await blockingFirewall(servePorts(serving.port, wireguard), [serving.nic]));
  const blocking = ofPcs ?? (await blockingFirewall(lanPorts(wireguard), heardOn));
  if (blocking === undefined) return [];
  const text = `${blocking.text}: ${ofPcs ? 'PCs that boot' : 'other members'} cannot reach it`;
  return [{ name: 'firewall', ok: false, text: `${text}. To let them in: ${blocking.command}` }];
}

async function temporaryAddressChecks(): Promise<Check[]> {
  for (const nic of new Set(lanInterfaces().map(({ name }) => name))) {
    const cidr = await temporaryAddress(nic);
    if (cidr === undefined) continue;
    const text = `NetworkManager will remove ${cidr} from ${nic}. To keep it: ${await addressCommand(nic, cidr)}`;
    return [{ name: 'network', ok: false, text }];
  }
  return [];
}

/**
 * The typical case is a laptop on Wi-Fi whose cable leads to a switch without a DHCP server: the nodes take link-local
 * addresses, and the laptop's port gets none.
 */
async function unaddressedChecks([nic]: readonly string[]): Promise<Check[]> {
  if (nic === undefined) return [];
  const text = `${nic} has a cable but no IPv4 address. If no DHCP server is there: ${await addressCommand(nic)}`;
  return [{ name: 'multicast', ok: false, text }];
}

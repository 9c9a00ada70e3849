// Checks the parts of a head that its owner manages: the firewall, the addresses and the power supply.
import { readBootRecord } from '../network/admit/boot-record-socket.ts';
import { lanInterfaces } from '../system/linux/net/lan-interfaces.ts';
import { isOnBattery } from '../system/linux/stay-awake.ts';
import { servePorts } from '../common/model/net/boot-ports.ts';
import { lanPorts } from '../common/model/net/ports.ts';
import type { Check } from '../common/model/member/status.ts';
import { addressCommand, temporaryAddress } from '../network/nic/linux/address-advice.ts';
import { examineFirewall } from '../network/overlay/linux/firewall.ts';
import type { CheckQuery } from './cached-checks.ts';
import type { ClusterSession } from './cluster/cluster-session.ts';

/** Each query returns only a check that fails. A text that has a command ends with it. */
export function headChecks(
  session: () => ClusterSession | undefined,
  unaddressed: () => readonly string[],
): CheckQuery[] {
  const isUnheard = () => (session()?.checks() ?? []).some(({ name, ok }) => name === 'multicast' && !ok);
  return [
    { name: 'firewall', run: () => firewallChecks(session()) },
    { name: 'network', run: temporaryAddressChecks },
    { name: 'multicast', run: async () => (isUnheard() ? await unaddressedChecks(unaddressed()) : []) },
    { name: 'power', run: () => powerChecks(session()) },
  ];
}

async function readServing(): Promise<{ readonly nic: string; readonly port: number } | undefined> {
  return (await readBootRecord().catch(() => undefined))?.serving;
}

async function powerChecks(session: ClusterSession | undefined): Promise<Check[]> {
  if (!isOnBattery()) return [];
  const isNeeded = (session?.jobs?.home.away().length ?? 0) > 0 || (await readServing()) !== undefined;
  const text = 'other PCs depend on this head, but on battery it suspends when its lid is closed: plug it in';
  return isNeeded ? [{ name: 'power', ok: false, text }] : [];
}

async function firewallChecks(session: ClusterSession | undefined): Promise<Check[]> {
  const serving = await readServing();
  const wireguard = session?.overlay.self.port;
  const heardOn = (session?.discovery?.stats() ?? [])
    .filter(({ multicastMs, broadcastMs }) => (multicastMs ?? broadcastMs) !== undefined)
    .map(({ nic }) => nic);
  const ofPcs = serving && (await examineFirewall(servePorts(serving.port, wireguard), [serving.nic]));
  const blocking = ofPcs ?? (await examineFirewall(lanPorts(wireguard), heardOn));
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

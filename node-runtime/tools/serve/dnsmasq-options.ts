// The command line with which dnsmasq boots PCs, and the meaning of its log.
import type { LanInterface } from '../../system/linux/net/lan-interfaces.ts';
import { encodeRequest } from '../../network/nic/wire/codec.ts';
import { OPTION, readOptions } from '../../network/nic/wire/options.ts';
import type { AddressRange } from './network-choice.ts';

/** The iPXE script in the TFTP root, which only continues by HTTP. */
export const CHAIN_SCRIPT = 'chain.ipxe';

/** The lease of every client that is not a node. It is long enough for a PC's firmware to load the system. */
const SHORT_LEASE = '5m';

/**
 * The tag `ipxe` marks an iPXE that can fetch a kernel by HTTP and start it. Others, such as VirtualBox's, get our own
 * iPXE like any firmware. iPXE lists its features in option 175 (https://ipxe.org/howto/dhcpd).
 */
const IPXE_TAG = [
  'dhcp-match=set:has-http,175,19',
  'dhcp-match=set:has-bzimage,175,24',
  'dhcp-match=set:has-efi,175,36',
  'tag-if=set:ipxe,tag:has-http,tag:has-bzimage',
  'tag-if=set:ipxe,tag:has-http,tag:has-efi',
];

export interface DnsmasqPlan {
  readonly lan: LanInterface;
  /** Without a range, dnsmasq is a proxy server and never hands out an address. */
  readonly range: AddressRange | undefined;
  /** The MAC addresses that may boot. An empty list allows all. */
  readonly only: readonly string[];
  readonly tftpRoot: string;
  readonly leaseFile: string;
  readonly user: string;
}

export function dnsmasqOptions({ lan, range, only, tftpRoot, leaseFile, user }: DnsmasqPlan): string[] {
  return [
    'conf-file=/dev/null',
    'keep-in-foreground',
    'pid-file=',
    'port=0',
    'log-facility=-',
    'log-dhcp',
    `user=${user}`,
    `interface=${lan.name}`,
    'except-interface=lo',
    'bind-interfaces',
    `dhcp-leasefile=${leaseFile}`,
    'enable-tftp',
    `tftp-root=${tftpRoot}`,
    'tftp-max=400',
    ...IPXE_TAG,
    ...only.map((mac) => `dhcp-mac=set:invited,${mac}`),
    ...(only.length > 0 ? ['dhcp-ignore=tag:!invited'] : []),
    ...(range === undefined ? proxyOptions(lan) : serverOptions(lan, range)),
  ].map((option) => `--${option}`);
}

/** UEFI gets iPXE, because the signed GRUB would ask the other DHCP server for its files. */
function proxyOptions({ address, netmask }: LanInterface): string[] {
  const loaders = { x86PC: 'undionly.kpxe', 'X86-64_EFI': 'snponly.efi', BC_EFI: 'snponly.efi' };
  return [
    `dhcp-range=${address},proxy,${netmask}`,
    ...Object.entries(loaders).flatMap(([firmware, loader]) => [
      `pxe-service=tag:!ipxe,${firmware},PlumpOS,${loader}`,
      `pxe-service=tag:ipxe,${firmware},PlumpOS,${CHAIN_SCRIPT}`,
    ]),
  ];
}

/** UEFI gets the signed shim and GRUB, so that Secure Boot can stay on. This machine is no router and no DNS server. */
function serverOptions({ netmask, mac }: LanInterface, { first, last }: AddressRange): string[] {
  return [
    `dhcp-match=set:node,${OPTION.wanted},${nodeFingerprint(mac)}`,
    `dhcp-range=tag:node,${first},${last},${netmask},infinite`,
    `dhcp-range=tag:!node,${first},${last},${netmask},${SHORT_LEASE}`,
    'dhcp-authoritative',
    'dhcp-option=3',
    'dhcp-option=6',
    'dhcp-match=set:efi,option:client-arch,7',
    'dhcp-match=set:efi,option:client-arch,9',
    'dhcp-boot=tag:!ipxe,tag:!efi,undionly.kpxe',
    'dhcp-boot=tag:!ipxe,tag:efi,shimx64.efi',
    `dhcp-boot=tag:ipxe,${CHAIN_SCRIPT}`,
  ];
}

/** Returns the list of options that a node's DHCP client asks for, which tells it from other clients. */
function nodeFingerprint(mac: string): string {
  const wanted = readOptions(encodeRequest({ kind: 'discover', xid: 0, secs: 0, mac })).get(OPTION.wanted);
  return (wanted?.toString('hex') ?? '').replace(/(..)(?!$)/g, '$1:');
}

/** A PC's firmware has asked for a system. */
export interface BootRequest {
  readonly mac: string;
  readonly firmware: string;
}

/** The client architectures of RFC 4578. */
const FIRMWARE: Readonly<Record<number, string>> = { 0: 'BIOS', 6: 'UEFI 32', 7: 'UEFI', 9: 'UEFI' };

/** Extracts boot requests from the log, in which a request's vendor class precedes the line with its MAC address. */
export class DnsmasqLog {
  #last: { readonly xid: string; readonly firmware: string } | undefined;

  read(line: string): BootRequest | undefined {
    const [, xid, arch] = /^[^ ]+: (\d+) vendor class: PXEClient:Arch:(\d{5})/.exec(line) ?? [];
    if (xid !== undefined) this.#last = { xid, firmware: FIRMWARE[Number(arch)] ?? `type ${Number(arch)}` };
    const [, ofRequest, mac] = /^[^ ]+: (\d+) (?:PXE|DHCPDISCOVER)\(\S+\) (?:[\d.]+ )?([0-9a-f:]{17})/.exec(line) ?? [];
    if (mac === undefined || this.#last === undefined || ofRequest !== this.#last.xid) return undefined;
    return { mac, firmware: this.#last.firmware };
  }
}

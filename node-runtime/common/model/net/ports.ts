// The network ports of a member.

/** Only the first three and `images` are visible on the LAN, besides DHCP's standard ports 67 and 68. */
export const PORTS = {
  /** UDP, LAN: signed SSDP. */
  ssdp: 1900,
  /** UDP, LAN: direct calls. It is not SSDP's port, which routers block because of its use in floods. */
  direct: 7900,
  /**
   * UDP, LAN: WireGuard. If the port is taken, the member uses and announces the next free one. It avoids WireGuard's
   * usual 51820, which the owner of a head may need for another tunnel, and the kernel's ephemeral ports.
   */
  wireguard: 7904,
  /** UDP, overlay only: probes and gossip. */
  gossip: 7901,
  /** TCP, overlay only: RPC between agents. */
  api: 7902,
  /** UDP, overlay only: the balancers' messages. */
  load: 7903,
  /** TCP: the images of migrations. On the LAN it is open only while a migration waits for its TLS connection. */
  images: 7905,
  /** TCP, overlay only: the files that a member shares through /mfs. */
  mfs: 7906,
  /** TCP, overlay only: the relays' byte streams of jobs. */
  relay: 51822,
} as const;

/** Local ports that a head's firewall must let other PCs reach. */
export interface LanPorts {
  readonly udp: readonly number[];
  readonly tcp: readonly number[];
}

/** The ports to open on the LAN. `wireguard` is the bound port, or 0 or undefined before binding. */
export function lanPorts(wireguard: number | undefined): LanPorts {
  return { udp: [PORTS.ssdp, PORTS.direct, wireguard || PORTS.wireguard], tcp: [] };
}

/** TCP, overlay only: the servers of homefs. */
export const FILE_PORTS = { first: 30_000, last: 32_255 } as const;

/** TCP, overlay only: the clients of homefs, which pass blocks on. It follows {@link FILE_PORTS}, and ends below the ephemeral ports. */
export const BLOCK_PORTS = { first: FILE_PORTS.last + 1, last: 32_767 } as const;

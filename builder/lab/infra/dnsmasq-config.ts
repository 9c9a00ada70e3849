// Renders the dnsmasq configuration of the lab's DHCP and TFTP server.

import { addressOn, allSeats, segmentsOf, type Wiring } from '../room/seats.ts';

/** Uses the same lines that users copy: the machine's PXE firmware fetches iPXE, and iPXE fetches the script. */
function networkBoot(example: string): string[] {
  const lines = example.split('\n').filter((line) => /^(enable-tftp$|dhcp-match=|dhcp-boot=)/.test(line));
  return [...lines, 'tftp-root=/srv'];
}

/**
 * The server assigns fixed addresses and a host name to every possible machine.
 * @param example for network boots, the text of the TFTP root's dnsmasq.conf.example
 */
export function dnsmasqConfig(wiring: Wiring, example?: string): string {
  const ranges = Array.from(
    { length: segmentsOf(wiring) },
    (_, k) => `dhcp-range=${addressOn(wiring, k, 210)},${addressOn(wiring, k, 250)},255.255.255.0,1h`,
  );
  const hosts = allSeats(wiring).flatMap((seat) =>
    seat.cards.map((card) => `dhcp-host=${[card.mac, card.address, seat.name].filter(Boolean).join(',')}`),
  );
  return [
    'port=0',
    'user=root',
    'pid-file=',
    'no-ping',
    'log-dhcp',
    'log-facility=/run/dnsmasq.log',
    'dhcp-authoritative',
    'dhcp-leasefile=/run/dnsmasq.leases',
    // Announce no router and no DNS server, because the network is isolated.
    'dhcp-option=3',
    'dhcp-option=6',
    ...ranges,
    ...hosts,
    ...(example === undefined ? [] : networkBoot(example)),
    '',
  ].join('\n');
}

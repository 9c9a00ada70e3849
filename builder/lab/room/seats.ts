// Assigns names, MAC addresses and IP addresses to the machines of a lab.

import { PlumpError } from '#runtime/common/base/errors.ts';

export interface SeatNic {
  readonly mac: string;
  /** The network segment that the NIC is connected to. */
  readonly segment: number;
  /** The address that the DHCP server reserves. If absent, the NIC gets one from the pool. */
  readonly address?: string;
}

/** The fixed identity of one machine: its name and its NICs. */
export interface Seat {
  readonly kind: 'node' | 'head';
  readonly name: string;
  readonly number: number;
  readonly cards: readonly SeatNic[];
}

export interface Wiring {
  /** NICs per machine. */
  readonly nics: number;
  /** Put all NICs on segment 0, instead of NIC k on segment k. */
  readonly oneSegment: boolean;
  /** The first three numbers of the addresses on segment 0. Each further segment has the next network. */
  readonly network?: string | undefined;
}

export function addressOn({ network = '10.77.0' }: Wiring, segment: number, host: number): string {
  return `${network.replace(/\d+$/, (last) => `${Number(last) + segment}`)}.${host}`;
}

/** The limits follow from the address plan: a machine's number determines the last byte of its address. */
const MAX_MACHINES = { node: 99, head: 9 } as const;

/** @throws PlumpError PLUMP_USAGE if a lab cannot have that many machines of this kind. */
export function checkNumber(kind: Seat['kind'], count: number): void {
  if (count > MAX_MACHINES[kind])
    throw new PlumpError('PLUMP_USAGE', `a lab has at most ${MAX_MACHINES[kind]} ${kind}s, not ${count}`);
}

/** Returns the number of network segments. */
export function segmentsOf({ nics, oneSegment }: Wiring): number {
  return oneSegment ? 1 : nics;
}

/** Nodes are n1, n2 … with the host number N. Heads are head, head2 … with 200 + M. */
export function seat(kind: Seat['kind'], number: number, wiring: Wiring): Seat {
  const name = kind === 'node' ? `n${number}` : number === 1 ? 'head' : `head${number}`;
  const host = kind === 'node' ? number : 200 + number;
  const cards = Array.from({ length: wiring.nics }, (_, k): SeatNic => {
    const mac = ['52:54:00', kind === 'node' ? '77' : '78', hex(k), hex(number)].join(':');
    if (wiring.oneSegment && k > 0) return { mac, segment: 0 };
    return { mac, segment: k, address: addressOn(wiring, k, host) };
  });
  return { kind, name, number, cards };
}

/** Returns the identity of every possible machine. */
export function allSeats(wiring: Wiring): Seat[] {
  const numbers = (kind: Seat['kind']) =>
    Array.from({ length: MAX_MACHINES[kind] }, (_, i) => seat(kind, i + 1, wiring));
  return [...numbers('node'), ...numbers('head')];
}

/** Returns the name of every possible node. */
export function nodeNames(wiring: Wiring): string[] {
  return allSeats(wiring).flatMap(({ kind, name }) => (kind === 'node' ? [name] : []));
}

function hex(value: number): string {
  return value.toString(16).padStart(2, '0');
}

// Describes the state of a NIC for users.
import type { NicStatus } from '../model/member/status.ts';

const TEXTS: Readonly<Record<string, string>> = {
  'no-link': 'no cable',
  failed: 'cannot be switched on (does its driver want firmware?)',
  static: 'fixed address',
  conflict: 'its fixed address is in use elsewhere',
  'link-local': 'no DHCP server answers',
  off: 'no address wanted (plumpos.nodhcp)',
  standby: 'not used beside the cable',
  unmanaged: "its owner's",
  STOPPED: 'cannot be used',
  INIT: 'asks for a lease',
  SELECTING: 'asks for a lease',
  REQUESTING: 'is given a lease',
  PROBING: 'is given a lease',
  REBOOTING: 'asks for its lease again',
  BOUND: 'leased',
  RENEWING: 'leased',
  REBINDING: 'leased, its server is silent',
};

/** The state of a NIC in words. */
export function nicStateText({ state, engine, wifi }: Pick<NicStatus, 'state' | 'engine' | 'wifi'>): string {
  const text = wifi === true && state === 'no-link' ? 'not connected' : (TEXTS[state] ?? state);
  return engine === 'udhcpc' ? `${text} (busybox's client)` : text;
}

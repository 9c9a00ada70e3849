// Turns discovery's statistics into the `key` and `multicast` checks of `plumpos status`.
import { durationText } from '../../common/base/duration.ts';
import { silenceMs } from './core/announce-schedule.ts';
import type { Check } from '../../common/model/member/status.ts';
import type { SsdpCounts } from './wire/verifier.ts';

/** The statistics of one NIC, for `plumpos status` and the metrics. */
export interface DiscoveryNicStats {
  readonly nic: string;
  readonly address: string;
  readonly sent: number;
  readonly counts: SsdpCounts;
  /** True while limited broadcasts are sent too, because multicast seems to be filtered. */
  readonly broadcasting: boolean;
  /** Milliseconds since a member was last heard by multicast. `broadcastMs` is the same for broadcast. */
  readonly multicastMs: number | undefined;
  readonly broadcastMs: number | undefined;
  /** Milliseconds since a message signed with another key was heard. */
  readonly otherKeyMs: number | undefined;
}

const ON_CONSOLE = 'boot with plumpos.join=CODE or type the join code at the console';

/**
 * Returns the checks `key` and `multicast`, which explain why a member is alone. Only recent messages count.
 * @param members the current size of the cluster, including this member
 */
export function discoveryChecks(hasSecret: boolean, nics: readonly DiscoveryNicStats[], members: number): Check[] {
  return hasSecret ? [keyCheck(nics, members), multicastCheck(nics, members)] : [noKey()];
}

function noKey(): Check {
  return {
    name: 'key',
    ok: false,
    text: `no cluster secret: this member announces nothing and joins nobody; ${ON_CONSOLE}`,
  };
}

function keyCheck(nics: readonly DiscoveryNicStats[], members: number): Check {
  const withOtherKey = nics.filter(({ otherKeyMs }) => isRecent(otherKeyMs, members));
  if (withOtherKey.length === 0) return { name: 'key', ok: true, text: 'this member has a cluster secret' };
  const heard = `announcements with another key are heard on ${nicNames(withOtherKey)}`;
  return members > 1 || nics.some((nic) => isRecent(heardMs(nic), members))
    ? { name: 'key', ok: true, text: `members with our key answer; ${heard}: another cluster` }
    : { name: 'key', ok: false, text: `${heard}: another cluster, or the join codes differ` };
}

function multicastCheck(nics: readonly DiscoveryNicStats[], members: number): Check {
  const check = (ok: boolean, text: string): Check => ({ name: 'multicast', ok, text });
  if (nics.length === 0) return check(false, 'no NIC has an address, so nothing is announced');
  const hearing = nics.filter(({ multicastMs }) => isRecent(multicastMs, members));
  const filtered = nics.filter((nic) => !hearing.includes(nic) && isRecent(nic.broadcastMs, members));
  if (filtered.length > 0)
    return check(true, `multicast is filtered on ${nicNames(filtered)}: limited broadcast is used`);
  if (hearing.length > 0) return check(true, `members are heard on ${nicNames(hearing)}${lastHeard(hearing)}`);
  // The members are beyond a router, or only the announcements are lost.
  if (members > 1) return check(true, `nobody is heard on ${nicNames(nics)}${lastHeard(nics)}, but members answer`);
  return check(
    false,
    `nobody is heard on ${nicNames(nics)}${lastHeard(nics)}: no other member there, or UDP port 1900 is blocked`,
  );
}

function isRecent(ms: number | undefined, members: number): boolean {
  return ms !== undefined && ms <= silenceMs(members);
}

/** Returns the milliseconds since a member was last heard on this NIC, or undefined if none ever was. */
function heardMs({ multicastMs, broadcastMs }: DiscoveryNicStats): number | undefined {
  const minMs = Math.min(multicastMs ?? Number.POSITIVE_INFINITY, broadcastMs ?? Number.POSITIVE_INFINITY);
  return Number.isFinite(minMs) ? minMs : undefined;
}

function lastHeard(nics: readonly DiscoveryNicStats[]): string {
  const heard = nics.map(heardMs).filter((ms) => ms !== undefined);
  return heard.length === 0 ? '' : ` (last ${durationText(Math.min(...heard) / 1000)} ago)`;
}

function nicNames(nics: readonly DiscoveryNicStats[]): string {
  return nics.map(({ nic }) => nic).join(', ');
}

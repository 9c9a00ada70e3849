// Turns the state of the overlay into the `wireguard` and `firewall` checks of `plumpos status`.
import { durationText } from '../../common/base/duration.ts';
import type { Check } from '../../common/model/member/status.ts';
import type { PeerPath } from './overlay-peers.ts';

/** WireGuard's Reject-After-Time (whitepaper, section 6.1). A peer whose last handshake is older is unreachable. */
const REJECT_AFTER_S = 180;

/** The state of the overlay that the checks are based on. */
export interface OverlayFacts {
  readonly port: number;
  readonly unfiltered: string | undefined;
  readonly paths: readonly PeerPath[];
  /** Seconds since 1970. */
  readonly now: number;
}

/** Returns the checks `wireguard` and `firewall`. The firewall check fails only if no peer at all is reachable. */
export function overlayChecks({ port, unfiltered, paths, now }: OverlayFacts): Check[] {
  const silent = paths.filter(({ handshake }) => now - handshake >= REJECT_AFTER_S);
  const filter = unfiltered === undefined ? '' : `; without packet filter (${unfiltered})`;
  const reached = `${paths.length - silent.length} of ${paths.length} peers reached in the last 3 min`;
  const text = `plump0 is up, UDP port ${port}, ${reached}${filter}`;
  return [{ name: 'wireguard', ok: true, text }, firewall(port, paths, silent, now)];
}

function firewall(port: number, paths: readonly PeerPath[], silent: readonly PeerPath[], now: number): Check {
  if (paths.length === 0) return { name: 'firewall', ok: true, text: 'not tested yet: there are no peers' };
  if (silent.length < paths.length) {
    const age = now - Math.max(...paths.map(({ handshake }) => handshake));
    const text = `WireGuard gets through (last handshake ${durationText(Math.max(0, age))} ago)`;
    return { name: 'firewall', ok: true, text };
  }
  const endpoints = silent.map((path) => `${path.endpoint ?? 'unknown address'}${lastAnswer(path, now)}`);
  const where = endpoints.length > 3 ? `${endpoints.slice(0, 3).join(', ')} …` : endpoints.join(', ');
  return { name: 'firewall', ok: false, text: `no answer from ${where}: is UDP port ${port} blocked here or there?` };
}

function lastAnswer({ handshake }: PeerPath, now: number): string {
  return handshake === 0 ? '' : ` (last ${durationText(now - handshake)} ago)`;
}

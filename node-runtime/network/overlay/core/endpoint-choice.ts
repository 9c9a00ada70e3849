// Chooses which of a peer's LAN addresses WireGuard uses, with failover and backoff.
import { addressNumber } from '../../../common/model/net/ipv4.ts';
import type { Endpoint } from '../../../common/model/member/member.ts';
import { isLinkLocal } from '../../../common/model/net/ipv4.ts';

/** A local address on a NIC that is up. */
export interface OwnAddress {
  readonly address: string;
  readonly prefix: number;
}

/** The immutable failover state of one peer. */
export interface Path {
  /** The chosen endpoint as {@link endpointText}, or undefined before the first choice. */
  readonly current: string | undefined;
  /** When `current` was chosen. */
  readonly since: number;
  /** The number of consecutive missed probes. */
  readonly misses: number;
  /** When a probe was last answered. */
  readonly answered: number;
  /** The endpoints that stopped answering. */
  readonly failed: ReadonlyMap<string, Failure>;
}

interface Failure {
  readonly at: number;
  /** The endpoint is not retried before this time. */
  readonly until: number;
  /** The number of consecutive failures. The backoff doubles with each. */
  readonly times: number;
}

/** The inputs of a choice. */
export interface Candidates {
  readonly ours: readonly OwnAddress[];
  readonly theirs: readonly Endpoint[];
  /** The endpoint that the kernel really uses. WireGuard roams to the address that the peer last sent from. */
  readonly actual?: string | undefined;
}

/** The new state, and the endpoint to set in WireGuard, if any. */
export interface Choice {
  readonly path: Path;
  readonly set: Endpoint | undefined;
}

/** Another endpoint is tried after this many consecutive missed probes. A single loss is normal on any LAN. */
export const MISSES_ALLOWED = 2;
/** The minimum time on an endpoint before switching back to a better one. */
const HOLD_MS = 10_000;
/** Probes that fail this soon after a switch are ignored: they used the old endpoint or waited for the handshake. */
const GRACE_MS = 1500;
/** When all endpoints have failed, each is tried for this long in rotation. */
const ROTATION_MS = 5000;
const MIN_BACKOFF_MS = 10_000;
const MAX_BACKOFF_MS = 300_000;
/** A NIC has a link-local address because nothing has answered on it, so any other shared segment ranks before it. */
const LINK_LOCAL = 2 ** 32;
const NOT_SHARED = LINK_LOCAL + 1;

/** Formats an endpoint as `wg show` does, for example `10.0.0.5:7904`. */
export function endpointText({ address, port }: { readonly address: string; readonly port: number }): string {
  return `${address}:${port}`;
}

/** Returns the initial state of a peer. */
export function newPath(): Path {
  const never = Number.NEGATIVE_INFINITY;
  return { current: undefined, since: never, misses: 0, answered: never, failed: new Map() };
}

/** Counts an endpoint that has never answered as failed, once it has had enough time. */
export function neverAnswered(path: Path, now: number): Path {
  return path.current === undefined || now - path.since < ROTATION_MS ? path : silent(path);
}

/** Counts the current endpoint as failed, as if its probes had been missed. */
export function silent(path: Path): Path {
  return { ...path, misses: Math.max(path.misses, MISSES_ALLOWED) };
}

/** Records the result of a probe. */
export function probed(path: Path, ok: boolean, now: number): Path {
  if (!ok) return now - path.since < GRACE_MS ? path : { ...path, misses: path.misses + 1 };
  const settled = path.current !== undefined && now - path.since >= HOLD_MS;
  return { ...path, misses: 0, answered: now, failed: settled ? without(path.failed, path.current) : path.failed };
}

/**
 * Records an announcement from this endpoint, which ends its backoff early. WireGuard has one endpoint at a time, so a
 * retry that fails loses packets. Without such evidence, the backoff therefore grows to minutes.
 */
export function heard(path: Path, endpoint: string, now: number): Path {
  const failure = path.failed.get(endpoint);
  if (!failure || now < failure.at + MIN_BACKOFF_MS) return path;
  return { ...path, failed: new Map(path.failed).set(endpoint, { ...failure, until: now }) };
}

/** Clears all backoffs after our NICs or the peer's endpoints changed. */
export function forgetFailures(path: Path): Path {
  return { ...path, failed: new Map() };
}

/**
 * Chooses the endpoint. Shared segments come first, by lowest network number, so that both sides choose the same one
 * and do not flap. The other endpoints follow in the peer's order. After {@link MISSES_ALLOWED} missed probes an
 * endpoint is skipped with exponential backoff. A better endpoint is retried when its backoff ends.
 */
export function choose(path: Path, candidates: Candidates, now: number): Choice {
  const after = failOver(followRoaming(path, candidates, now), candidates, now);
  const ranked = rank(candidates);
  const usable = ranked.filter((endpoint) => (after.failed.get(endpointText(endpoint))?.until ?? 0) <= now);
  const best = usable[0] ?? soonest(ranked, after);
  if (!best) return { path: { ...after, current: undefined }, set: undefined };
  const current = ranked.find((endpoint) => endpointText(endpoint) === after.current);
  if (current && !shouldLeave(current, best, after, candidates, now)) return { path: after, set: undefined };
  return { path: { ...after, current: endpointText(best), since: now }, set: best };
}

function shouldLeave(current: Endpoint, best: Endpoint, path: Path, candidates: Candidates, now: number): boolean {
  return now - path.since >= HOLD_MS && segment(best, candidates.ours) < segment(current, candidates.ours);
}

/**
 * Adopts the endpoint to which the kernel has roamed because the peer sends from another NIC. The peer may have a good
 * reason. If not, {@link choose} returns to the better endpoint after a while; otherwise both sides would stay on the
 * second NIC after the first one recovers. Setting the endpoint also clears the source address that the kernel caches.
 * An unknown endpoint is left alone, because the peer may be behind NAT.
 */
function followRoaming(path: Path, { theirs, actual }: Candidates, now: number): Path {
  if (actual === undefined || actual === path.current || path.current === undefined) return path;
  if (!theirs.some((endpoint) => endpointText(endpoint) === actual)) return path;
  const { failed } = path.misses >= MISSES_ALLOWED ? backOff(path, path.current, now) : path;
  return { ...path, current: actual, since: now, misses: 0, failed };
}

/** A peer behind NAT or a VPN is reached only at the address from which it sends, so no other one is worth a try. */
function isBehindNat({ current }: Path, { ours, theirs, actual }: Candidates): boolean {
  const isOwnChoice = actual === current || theirs.some((endpoint) => endpointText(endpoint) === actual);
  return actual !== undefined && !isOwnChoice && theirs.every((endpoint) => segment(endpoint, ours) === NOT_SHARED);
}

function failOver(path: Path, candidates: Candidates, now: number): Path {
  const { theirs } = candidates;
  if (path.misses < MISSES_ALLOWED || path.current === undefined || isBehindNat(path, candidates)) return path;
  // If all endpoints have failed since the last answer, the peer is probably off, so rotate slowly.
  const othersLeft = theirs.some((endpoint) => {
    const failure = path.failed.get(endpointText(endpoint));
    return failure === undefined || failure.at < path.answered;
  });
  if (!othersLeft && now - path.since < ROTATION_MS) return path;
  return backOff(path, path.current, now);
}

function backOff(path: Path, endpoint: string, now: number): Path {
  const times = (path.failed.get(endpoint)?.times ?? 0) + 1;
  const wait = Math.min(MIN_BACKOFF_MS * 2 ** (times - 1), MAX_BACKOFF_MS);
  const failed = new Map(path.failed).set(endpoint, { at: now, until: now + wait, times });
  return { ...path, current: undefined, misses: 0, failed };
}

/**
 * Sorts the endpoints by preference. An address that we have too is dropped: it belongs to a private network that looks
 * the same on both sides, such as a VM's NAT, and would lead back to us.
 */
function rank({ ours, theirs: all }: Candidates): Endpoint[] {
  const theirs = all.filter(({ address }) => !ours.some((own) => own.address === address));
  const place = new Map(theirs.map((endpoint, index) => [endpoint, index]));
  return theirs.toSorted(
    (a, b) =>
      segment(a, ours) - segment(b, ours) ||
      (segment(a, ours) === NOT_SHARED
        ? (place.get(a) ?? 0) - (place.get(b) ?? 0)
        : addressNumber(a.address) - addressNumber(b.address)),
  );
}

/** When all endpoints have failed, returns the one whose backoff ends first. */
function soonest(ranked: readonly Endpoint[], path: Path): Endpoint | undefined {
  const until = (endpoint: Endpoint) => path.failed.get(endpointText(endpoint))?.until ?? 0;
  return ranked.toSorted((a, b) => until(a) - until(b))[0];
}

/** Returns the network number of the segment that we share with this endpoint, or one of the two ranks above. */
function segment(endpoint: Endpoint, ours: readonly OwnAddress[]): number {
  const shared = ours.some(
    ({ address, prefix }) =>
      prefix === endpoint.prefix && network(address, prefix) === network(endpoint.address, prefix),
  );
  if (!shared) return NOT_SHARED;
  return isLinkLocal(endpoint.address) ? LINK_LOCAL : network(endpoint.address, endpoint.prefix);
}

function network(address: string, prefix: number): number {
  const size = 2 ** (32 - prefix);
  return Math.floor(addressNumber(address) / size) * size;
}

function without(failed: ReadonlyMap<string, Failure>, key: string | undefined): ReadonlyMap<string, Failure> {
  if (key === undefined || !failed.has(key)) return failed;
  const rest = new Map(failed);
  rest.delete(key);
  return rest;
}

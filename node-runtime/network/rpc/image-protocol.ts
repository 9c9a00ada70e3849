// The messages of an image connection, and the negotiation that moves it from the overlay to a direct TLS connection.
// See "Image connection" in docs/internals/migration.md.
import { boolean, choice, integer, object, optional, text } from '../../common/base/decoder.ts';
import { decodeGuestRef } from '../../common/model/job/guest.ts';
import { tokenText } from '../../common/model/job/job-spec.ts';
import { connectDirect, listenDirect } from './direct-tls.ts';
import type { ImageLink } from './image-link.ts';
import { decodeRefusal, encodeRefusal } from './rpc-line.ts';

/** The source's first message. `ref` names the target's copy. */
export const decodeHello = object({ ref: decodeGuestRef, token: tokenText });
/** Precedes the blocks of each stream. */
export const decodePart = object({ part: choice('shim', 'round', 'memory', 'rest') });

const decodeAnswer = object({ error: optional(decodeRefusal) });
const decodeOffer = object({
  offer: optional(object({ key: text({ pattern: /^[0-9a-f]{64}$/ }), port: integer(1024, 65_535) })),
});
const decodeOutcome = object({ connected: boolean });

/** Waits for the target's answer to the hello or to a stream. @throws PlumpError with the target's refusal */
export async function receiveAnswer(link: ImageLink): Promise<void> {
  const { error } = await link.receive(decodeAnswer);
  if (error !== undefined) throw error;
}

export function sendRefusal(link: ImageLink, error: unknown): void {
  link.send({ error: encodeRefusal(error) });
}

/** How two members can meet on the LAN. */
export interface LanPath {
  /** The peer's IPv4 addresses, the one that the overlay uses first. If it is empty, no direct connection is tried. */
  readonly addresses: readonly string[];
  /** The preferred TCP port for listening. */
  readonly port: number;
  /** Whether this member's CPU has instructions for AES-GCM. */
  readonly hasAesNi?: boolean;
}

/**
 * Tries to connect the two ends of an overlay connection directly. The source listens first, because the end
 * that connects reads faster. If its firewall blocks the target, the target listens instead.
 * @returns the direct connection, or undefined if both directions are blocked
 */
export async function negotiateDirect(
  link: ImageLink,
  role: 'source' | 'target',
  lan: LanPath,
): Promise<ImageLink | undefined> {
  const [first, second] = role === 'source' ? [makeOffer, takeOffer] : [takeOffer, makeOffer];
  return (await first(link, lan)) ?? (await second(link, lan));
}

async function makeOffer(link: ImageLink, { addresses, port, hasAesNi }: LanPath): Promise<ImageLink | undefined> {
  using listener =
    addresses.length === 0 ? undefined : await listenDirect(addresses, port, hasAesNi).catch(() => undefined);
  link.send({ offer: listener?.offer });
  const { connected } = await link.receive(decodeOutcome);
  return connected ? await listener?.take() : undefined;
}

async function takeOffer(link: ImageLink, { addresses: [address], hasAesNi }: LanPath): Promise<ImageLink | undefined> {
  const { offer } = await link.receive(decodeOffer);
  const direct = offer && address ? await connectDirect(address, offer, hasAesNi).catch(() => undefined) : undefined;
  link.send({ connected: direct !== undefined });
  return direct;
}

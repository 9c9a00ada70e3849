// Filters incoming SSDP packets, and counts the dropped ones by reason.
import type { Announcement } from './announcement.ts';
import { decodeAnnouncement } from './decode.ts';
import type { RateLimiter } from './rate-limiter.ts';
import type { ReplayTable } from './replay-table.ts';
import { isSignedWith, looksSigned } from './signature.ts';

/** Every message of a member fits into one Ethernet frame, so longer packets are dropped. */
const MAX_MESSAGE_BYTES = 1400;

/** The message counters of one NIC. */
export interface SsdpCounts {
  accepted: number;
  /** The source port was 0. Responding to it would throw in send(). */
  portZero: number;
  tooLong: number;
  /** The message had no signature, like those of televisions, printers and routers. */
  unsigned: number;
  /** The message was dropped unverified because of the rate limit. */
  overBudget: number;
  /** The number of seconds in which a flood made us mute the socket. */
  muted: number;
  /** The message was signed with another key: another cluster, or a mistyped join code on this member. */
  otherKey: number;
  /** The signature was valid, but the message could not be decoded. */
  malformed: number;
  /** Our own message came back through another NIC on the same segment. */
  own: number;
  /** The message had been received before, on another NIC or because it is being replayed. */
  repeated: number;
}

/** Why a message is dropped. */
type Drop = Exclude<keyof SsdpCounts, 'accepted' | 'muted'>;

/** The verification state that all NICs of a member share. */
export interface Verifier {
  readonly key: Buffer;
  readonly ownBootId: string;
  readonly replays: ReplayTable;
  /** Returns milliseconds on a monotonic clock. */
  now(): number;
}

/** Returns counters that are all zero. */
export function noCounts(): SsdpCounts {
  return {
    accepted: 0,
    portZero: 0,
    tooLong: 0,
    unsigned: 0,
    overBudget: 0,
    muted: 0,
    otherKey: 0,
    malformed: 0,
    own: 0,
    repeated: 0,
  };
}

/**
 * The single entry point for packets on port 1900. It runs the cheapest tests first, and checks the signature before it
 * parses anything. It counts what it drops and never throws.
 */
export function verify(
  message: Buffer,
  from: { readonly address: string; readonly port: number },
  verifier: Verifier,
  limiter: RateLimiter,
  counts: SsdpCounts,
): Announcement | undefined {
  const verdict = classify(message, from, verifier, limiter);
  if (typeof verdict !== 'string') {
    counts.accepted++;
    return verdict;
  }
  counts[verdict]++;
  return undefined;
}

function classify(
  message: Buffer,
  from: { readonly address: string; readonly port: number },
  verifier: Verifier,
  limiter: RateLimiter,
): Announcement | Drop {
  if (from.port === 0) return 'portZero';
  if (message.length > MAX_MESSAGE_BYTES) return 'tooLong';
  if (!looksSigned(message)) return 'unsigned';
  if (!limiter.admit(from.address, verifier.now())) return 'overBudget';
  if (!isSignedWith(message, verifier.key)) return 'otherKey';
  let announcement: Announcement;
  try {
    announcement = decodeAnnouncement(message);
  } catch {
    return 'malformed';
  }
  if (announcement.bootId === verifier.ownBootId) return 'own';
  return verifier.replays.accept(announcement.bootId, announcement.seq) ? announcement : 'repeated';
}

// The datagrams between `plumpos admit` and a node that has no key. Each is one JSON object.
import { choice, type Decoded, type Decoder, list, object, optional, text } from '../../common/base/decoder.ts';

const MAX_BYTES = 1400;
/** A request is padded to this size, so that a forged sender address gets no more bytes than the forger sent. */
const MIN_REQUEST_BYTES = 800;
/** The most NICs that a node reports. */
export const MAX_MACS = 8;

const hex = (bytes: number) => text({ pattern: new RegExp(`^[0-9a-f]{${2 * bytes}}$`) });
/** A random number that identifies a waiting node until it restarts. */
const id = hex(16);
/** An uncompressed point of P-256. */
const point = hex(65);

const REQUESTS = {
  /** A broadcast that every waiting node answers. */
  who: object({ type: choice('who') }),
  /** The first message of SPAKE2+. Each new `x` is one attempt at the node's code. */
  start: object({ type: choice('start'), id, x: point }),
  /** The cluster secret, encrypted under the key of the attempt `x`, or else the key shared with the boot server. */
  grant: object({ type: choice('grant'), id, x: optional(point), sealed: hex(72) }),
};

const REPLIES = {
  waiting: object({
    type: choice('waiting'),
    id,
    name: text({ pattern: /^[\w.-]{0,63}$/ }),
    macs: list(text({ pattern: /^([0-9a-f]{2}:){5}[0-9a-f]{2}$/ }), MAX_MACS),
    tag: text({ pattern: /^[0-9A-Z]{3}$/ }),
    /** If `plumpos serve` booted the node: that server's public key, and the node's own. */
    boot: optional(object({ server: point, key: point })),
  }),
  challenge: object({ type: choice('challenge'), id, x: point, y: point, proof: hex(32) }),
  /** The attempts at the current code are used up. */
  locked: object({ type: choice('locked'), id }),
  admitted: object({ type: choice('admitted'), id, proof: hex(32) }),
};

export type Request = Decoded<(typeof REQUESTS)[keyof typeof REQUESTS]>;
export type Reply = Decoded<(typeof REPLIES)[keyof typeof REPLIES]>;
export type Waiting = Decoded<typeof REPLIES.waiting>;

export function encodeRequest(request: Request): Buffer {
  return Buffer.from(JSON.stringify(request).padEnd(MIN_REQUEST_BYTES));
}

export function encodeReply(reply: Reply): Buffer {
  return Buffer.from(JSON.stringify(reply));
}

/** Returns undefined for anything that is not a valid request. */
export function decodeRequest(bytes: Buffer): Request | undefined {
  return bytes.length < MIN_REQUEST_BYTES ? undefined : decode<Request>(REQUESTS, bytes);
}

/** Returns undefined for anything that is not a valid reply. */
export function decodeReply(bytes: Buffer): Reply | undefined {
  return decode<Reply>(REPLIES, bytes);
}

function decode<T>(decoders: Readonly<Record<string, Decoder<T>>>, bytes: Buffer): T | undefined {
  if (bytes.length > MAX_BYTES) return undefined;
  try {
    const value = JSON.parse(bytes.toString()) as { type: string };
    return Object.hasOwn(decoders, value.type) ? decoders[value.type]?.(value, 'message') : undefined;
  } catch {
    return undefined;
  }
}

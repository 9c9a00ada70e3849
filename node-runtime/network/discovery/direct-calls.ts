// Calls between members outside the overlay, which work across routers and between all protocols from 13 on.
import { createHmac, randomBytes } from 'node:crypto';
import type { Clock } from '../../common/base/clock.ts';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import { deriveKey } from '../../common/model/derive-key.ts';
import { PORTS } from '../../common/model/net/ports.ts';
import {
  type DirectMessage,
  type DirectReply,
  type DirectRequest,
  nonceOf,
  openDatagram,
  sealDatagram,
} from './wire/direct-datagram.ts';
import { RateLimiter } from './wire/rate-limiter.ts';

export interface Remote {
  readonly address: string;
  readonly port: number;
}

export interface DirectCallsDeps {
  readonly secret: Uint8Array;
  readonly clock: Clock;
  send(bytes: Buffer, to: Remote): void;
  /** Executes another member's call. */
  handle(name: string, args: unknown, from: string): Promise<unknown>;
}

export interface CallLimits {
  /** The request is repeated at this interval. */
  readonly retryMs: number;
  /** The call fails after this long without any reply. */
  readonly silenceMs: number;
}

/** A cookie is valid in the period in which it was made, and in the next one. */
const COOKIE_PERIOD_MS = 30_000;
/** A result is kept until every request for it has lost its cookie. */
const KEEP_RESULT_MS = 4 * COOKIE_PERIOD_MS;
const MAX_NONCES = 4096;
const MAX_ERROR_LENGTH = 500;

interface Served {
  outcome: Omit<DirectReply, 'reply'>;
  askedMs: number;
  from: Remote;
}

/**
 * A node's clock may be wrong, so a timestamp cannot show that a request is fresh. The request must instead return a
 * cookie that this agent has recently sent to the caller's address. Each call is executed once.
 */
export class DirectCalls implements Disposable {
  readonly #deps: DirectCallsDeps;
  readonly #key: Buffer;
  readonly #cookieKey = randomBytes(32);
  readonly #limiter = new RateLimiter();
  readonly #nonces = new Set<string>();
  readonly #served = new Map<string, Served>();
  readonly #waiting = new Map<string, (reply: Omit<DirectReply, 'reply'>) => void>();

  constructor(deps: DirectCallsDeps) {
    this.#deps = deps;
    this.#key = deriveKey(deps.secret, 'plumpos direct v1');
  }

  /** @throws PlumpError PLUMP_UNREACHABLE if the member is silent, or PLUMP_REFUSED with its error */
  async call(address: string, name: string, args: unknown, { retryMs, silenceMs }: CallLimits): Promise<unknown> {
    const { clock } = this.#deps;
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    let request: DirectRequest = { call: randomBytes(16).toString('hex'), name, args };
    let heardMs = clock.now();
    let timer: Disposable | undefined;
    const send = () => {
      timer?.[Symbol.dispose]();
      if (clock.now() - heardMs >= silenceMs)
        return reject(new PlumpError('PLUMP_UNREACHABLE', `${address} does not answer on UDP port ${PORTS.direct}`));
      timer = clock.after(retryMs, send);
      this.#send(request, { address, port: PORTS.direct });
    };
    this.#waiting.set(request.call, ({ cookie, pending, value, error }) => {
      const isFirstCookie = request.cookie === undefined;
      if (cookie !== undefined) request = { ...request, cookie };
      // A caller whose address keeps changing gets nothing but cookies, and must give up in the end.
      if (cookie !== undefined && !isFirstCookie) return;
      heardMs = clock.now();
      if (cookie !== undefined) send();
      else if (error !== undefined) reject(new PlumpError('PLUMP_REFUSED', error));
      else if (pending !== true) resolve(value);
    });
    try {
      send();
      return await promise;
    } finally {
      timer?.[Symbol.dispose]();
      this.#waiting.delete(request.call);
    }
  }

  /** Takes any datagram from the network. It never throws. */
  receive(bytes: Buffer, from: Remote): void {
    const nonce = nonceOf(bytes);
    if (nonce === undefined || from.port === 0 || this.#nonces.has(nonce)) return;
    if (!this.#limiter.admit(from.address, this.#deps.clock.now())) return;
    const message = openDatagram(this.#key, bytes);
    if (message === undefined) return;
    if (this.#nonces.add(nonce).size > MAX_NONCES) this.#nonces.delete(this.#nonces.values().next().value ?? '');
    if ('call' in message) this.#serve(message, from);
    else this.#waiting.get(message.reply)?.(message);
  }

  [Symbol.dispose](): void {
    for (const answer of this.#waiting.values()) answer({ error: 'this member has left the cluster' });
  }

  #serve({ call, name, args, cookie }: DirectRequest, from: Remote): void {
    const now = this.#deps.clock.now();
    const valid = [now, now - COOKIE_PERIOD_MS].map((time) => this.#cookie(from.address, time));
    if (!valid.includes(cookie ?? '')) return this.#send({ reply: call, cookie: valid[0] ?? '' }, from);
    const known = this.#served.get(call);
    if (known !== undefined) {
      Object.assign(known, { askedMs: now, from });
      return this.#send({ reply: call, ...known.outcome }, from);
    }
    for (const [id, { askedMs }] of this.#served) if (now - askedMs > KEEP_RESULT_MS) this.#served.delete(id);
    const served: Served = { outcome: { pending: true }, askedMs: now, from };
    this.#served.set(call, served);
    void this.#execute(name, args, from).then((outcome) => {
      served.outcome = outcome;
      this.#send({ reply: call, ...outcome }, served.from);
    });
  }

  async #execute(name: string, args: unknown, from: Remote): Promise<Served['outcome']> {
    try {
      return { value: await this.#deps.handle(name, args, from.address) };
    } catch (error) {
      return { error: messageOf(error).slice(0, MAX_ERROR_LENGTH) };
    }
  }

  #cookie(address: string, timeMs: number): string {
    const period = Math.floor(timeMs / COOKIE_PERIOD_MS);
    return createHmac('sha256', this.#cookieKey).update(`${address} ${period}`).digest().toString('hex', 0, 16);
  }

  #send(message: DirectMessage, to: Remote): void {
    this.#deps.send(sealDatagram(this.#key, message), to);
  }
}

// What a node without a key answers to `plumpos admit`.
import { randomBytes } from 'node:crypto';
import type { Clock } from '../../common/base/clock.ts';
import { answerAttempt, type Challenge, type KeyPair, newKeyPair, sharedKey } from './key-exchange.ts';
import { MAX_MACS, type Reply, type Request } from './messages.ts';
import { receipt, unseal } from './sealed-secret.ts';
import { newShortCode, parseShortCode } from './short-code.ts';

const MAX_ATTEMPTS = 3;
/** After the last attempt, the node waits this long for its result and then shows a new code. */
const LOCK_MS = 30_000;

export interface WaitingNodeDeps {
  name(): string;
  macs(): readonly string[];
  /** The public key of the `plumpos serve` that booted this node. Its holder needs no code. */
  readonly bootServer: string | undefined;
  /** Stores the secret and joins its cluster. */
  join(secret: Uint8Array): Promise<void>;
  readonly clock: Clock;
}

/** Takes one secret, from whoever knows the code or holds the boot server's key. */
export class WaitingNode implements Disposable {
  readonly #deps: WaitingNodeDeps;
  readonly #id = randomBytes(16).toString('hex');
  readonly #boot: { readonly server: string; readonly own: KeyPair; readonly key: Uint8Array } | undefined;
  /** The attempts at the current code by their first message, so that a repeated datagram is not a new attempt. */
  readonly #attempts = new Map<string, Promise<Challenge & { key: Uint8Array }>>();
  #code = newShortCode();
  #unlock: Disposable | undefined;
  #accepted: { readonly sealed: string; readonly reply: Promise<Reply> } | undefined;

  /** @throws if the boot server's key is invalid */
  constructor(deps: WaitingNodeDeps) {
    this.#deps = deps;
    if (deps.bootServer === undefined) return;
    const own = newKeyPair();
    this.#boot = { server: deps.bootServer, own, key: sharedKey(own, deps.bootServer) };
  }

  /** The code to show on the screen, and nowhere else. */
  get code(): string {
    return this.#code;
  }

  [Symbol.dispose](): void {
    this.#unlock?.[Symbol.dispose]();
  }

  /** Returns the reply, or undefined if the request gets none. @throws for a point that is not on the curve */
  async answer(request: Request): Promise<Reply | undefined> {
    if (request.type !== 'who' && request.id !== this.#id) return undefined;
    if (request.type === 'grant') return this.#grant(request.x, request.sealed);
    if (this.#accepted !== undefined) return undefined;
    return request.type === 'start' ? this.#start(request.x) : this.#waiting();
  }

  #waiting(): Reply {
    const name = this.#deps
      .name()
      .replace(/[^\w.-]/g, '')
      .slice(0, 63);
    const macs = this.#deps.macs().slice(0, MAX_MACS);
    const boot = this.#boot && { boot: { server: this.#boot.server, key: this.#boot.own.public } };
    return { type: 'waiting', id: this.#id, name, macs, tag: parseShortCode(this.#code).tag, ...boot };
  }

  /** The answer lets the sender test one guess, so the attempt counts whether or not a grant follows. */
  async #start(x: string): Promise<Reply> {
    const id = this.#id;
    let attempt = this.#attempts.get(x);
    if (attempt === undefined) {
      if (this.#attempts.size === MAX_ATTEMPTS) return { type: 'locked', id };
      attempt = answerAttempt(id, parseShortCode(this.#code).pin, x);
      this.#attempts.set(x, attempt);
      if (this.#attempts.size === MAX_ATTEMPTS) attempt = attempt.finally(() => this.#replaceCodeLater());
    }
    const { y, proof } = await attempt;
    return { type: 'challenge', id, x, y, proof };
  }

  #replaceCodeLater(): void {
    this.#unlock = this.#deps.clock.after(LOCK_MS, () => {
      this.#attempts.clear();
      this.#code = newShortCode();
    });
  }

  async #grant(x: string | undefined, sealed: string): Promise<Reply | undefined> {
    const key = x === undefined ? this.#boot?.key : (await this.#attempts.get(x))?.key;
    if (this.#accepted !== undefined) return this.#accepted.sealed === sealed ? this.#accepted.reply : undefined;
    const secret = key && unseal(key, this.#id, sealed);
    if (key === undefined || secret === undefined) return undefined;
    const reply = this.#deps.join(secret).then(
      (): Reply => ({ type: 'admitted', id: this.#id, proof: receipt(key, this.#id) }),
      (error: unknown) => {
        this.#accepted = undefined;
        throw error;
      },
    );
    this.#accepted = { sealed, reply };
    return reply;
  }
}

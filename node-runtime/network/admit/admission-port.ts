// The UDP port on which a node waits for `plumpos admit`. It is open only while the node has no key.
import { createSocket, type Socket } from 'node:dgram';
import { messageOf } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import { BOOT_PORTS } from '../../common/model/net/boot-ports.ts';
import { decodeRequest, encodeReply } from './messages.ts';
import { WaitingNode, type WaitingNodeDeps } from './waiting-node.ts';

/** The port stays open this long after the admission, so that a lost confirmation can be repeated. */
const LINGER_MS = 15_000;

export interface AdmissionPortDeps extends WaitingNodeDeps {
  /** Also true after somebody has typed the join code on the node. */
  hasSecret(): boolean;
  readonly log: Log;
}

/** Returns the boot server's key from a kernel command line. */
export function bootServerKey(commandLine: string): string | undefined {
  return /(?:^|\s)plumpos\.admit=([0-9a-f]{130})(?:\s|$)/.exec(commandLine)?.[1];
}

/** Answers on all NICs until the node has a secret. */
export class AdmissionPort implements Disposable {
  readonly #deps: AdmissionPortDeps;
  readonly #node: WaitingNode;
  readonly #socket: Socket = createSocket('udp4');
  #timer: Disposable;
  #granted = false;
  #closed = false;

  constructor(deps: AdmissionPortDeps) {
    this.#deps = deps;
    const join = async (secret: Uint8Array) => {
      if (deps.hasSecret()) throw new Error('this node already has a key');
      this.#granted = true;
      await deps.join(secret);
    };
    this.#node = new WaitingNode({ ...deps, join });
    const warn = (error: unknown) => deps.log.debug('admission failed', { error: messageOf(error) });
    this.#socket.on('error', warn).on('message', (bytes, { address, port }) => {
      const request = decodeRequest(bytes);
      if (request === undefined || port === 0 || (deps.hasSecret() && !this.#granted)) return;
      this.#node
        .answer(request)
        .then((reply) => reply && !this.#closed && this.#socket.send(encodeReply(reply), port, address))
        .catch(warn);
    });
    this.#socket.bind(BOOT_PORTS.admit);
    this.#timer = deps.clock.after(LINGER_MS, () => this.#closeOnceJoined());
  }

  /** The code for the screen, while it is of use. */
  get code(): string | undefined {
    return this.#deps.hasSecret() ? undefined : this.#node.code;
  }

  [Symbol.dispose](): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#timer[Symbol.dispose]();
    this.#node[Symbol.dispose]();
    this.#socket.close();
  }

  #closeOnceJoined(): void {
    const next = this.#deps.hasSecret() ? () => this[Symbol.dispose]() : () => this.#closeOnceJoined();
    this.#timer = this.#deps.clock.after(LINGER_MS, next);
  }
}

// Finds the waiting nodes on this machine's LANs, and exchanges datagrams with them.
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { setTimeout as wait } from 'node:timers/promises';
import { BOOT_PORTS } from '../../common/model/net/boot-ports.ts';
import { decodeReply, encodeRequest, type Reply, type Request, type Waiting } from './messages.ts';

const RESEND_MS = 1000;
const SEARCH_ROUNDS = 3;
/** The slowest PCs need most of this for the key exchange. */
const REPLY_TIMEOUT_MS = 120_000;
/** The most nodes that one search lists, which bounds the memory that forged answers can take. */
const MAX_NODES = 4096;

/** A waiting node, with the address from which it answered. */
export interface FoundNode extends Waiting {
  readonly address: string;
}

/** One UDP socket for any number of searches and exchanges at the same time. */
export class LanClient implements Disposable {
  readonly #socket: Socket;
  readonly #signal: AbortSignal;
  readonly #receivers = new Set<(reply: Reply, address: string) => void>();

  private constructor(socket: Socket, signal: AbortSignal) {
    this.#socket = socket;
    this.#signal = signal;
    socket.on('message', (bytes, { address }) => {
      const reply = decodeReply(bytes);
      if (reply !== undefined) for (const receive of this.#receivers) receive(reply, address);
    });
  }

  static async open(signal: AbortSignal): Promise<LanClient> {
    const socket = await bindFirstFree(BOOT_PORTS.answers);
    socket.setBroadcast(true);
    return new LanClient(socket, signal);
  }

  [Symbol.dispose](): void {
    this.#socket.close();
  }

  /** Asks at these broadcast addresses for a few seconds, and returns the nodes that answer, sorted by name. */
  async search(broadcasts: readonly string[]): Promise<FoundNode[]> {
    const found = new Map<string, FoundNode>();
    using _receiver = this.#receive((reply, address) => {
      // An answer that differs in any field is listed separately, so that it cannot replace the genuine one.
      if (reply.type === 'waiting' && found.size < MAX_NODES) found.set(JSON.stringify(reply), { ...reply, address });
    });
    for (let round = 0; round < SEARCH_ROUNDS; round++) {
      for (const address of broadcasts) this.#send({ type: 'who' }, address);
      await wait(RESEND_MS, undefined, { signal: this.#signal });
    }
    return [...found.values()].toSorted((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  }

  /** Repeats a request until `accept` returns a value for one of the node's replies. Returns undefined on timeout. */
  async exchange<T>(
    node: FoundNode,
    request: Request,
    accept: (reply: Reply) => T | undefined,
  ): Promise<T | undefined> {
    const result = Promise.withResolvers<T>();
    using _receiver = this.#receive((reply) => {
      const value = reply.id === node.id ? accept(reply) : undefined;
      if (value !== undefined) result.resolve(value);
    });
    for (let waited = 0; waited < REPLY_TIMEOUT_MS; waited += RESEND_MS) {
      this.#send(request, node.address);
      const value = await Promise.race([result.promise, wait(RESEND_MS, undefined, { signal: this.#signal })]);
      if (value !== undefined) return value;
    }
    return undefined;
  }

  #receive(receiver: (reply: Reply, address: string) => void): Disposable {
    this.#receivers.add(receiver);
    return { [Symbol.dispose]: () => void this.#receivers.delete(receiver) };
  }

  /** A failure to send, on an interface that has just gone down for example, counts as a lost datagram. */
  #send(request: Request, address: string): void {
    this.#socket.send(encodeRequest(request), BOOT_PORTS.admit, address, () => {});
  }
}

/** If all the ports are in use, any other serves as well on a machine without a firewall. */
async function bindFirstFree([port = 0, ...others]: readonly number[]): Promise<Socket> {
  const socket = createSocket('udp4');
  try {
    await once(socket.bind(port), 'listening');
    return socket;
  } catch (error) {
    socket.close();
    if (port === 0) throw error;
    return await bindFirstFree(others);
  }
}

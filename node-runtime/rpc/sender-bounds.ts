// Limits the connections and memory that one member can use in the RPC server, so that it cannot starve the others.
import type { Server } from 'node:net';
import { PlumpError } from '../base/errors.ts';
import { withIdleTimeout } from '../base/idle-timeout.ts';

/** Concurrent connections per member. A well-behaved client needs a quarter of this. */
const MAX_CONNECTIONS = 128;
/** The total size of one member's request bodies that are being read. */
const MAX_BYTES = 64 * 2 ** 20;
/** A request body must arrive completely within this time. */
const BODY_TIMEOUT_MS = 30_000;

/** Counts the connections and buffered bytes of each sender. */
export class SenderBounds {
  readonly #connections = new Map<string, number>();
  readonly #bytes = new Map<string, number>();

  /** Closes each new connection that exceeds its sender's limit. */
  watch(server: Server): void {
    server.on('connection', (socket) => {
      const sender = socket.remoteAddress ?? '';
      if (add(this.#connections, sender, 1) > MAX_CONNECTIONS) socket.destroy();
      socket.once('close', () => add(this.#connections, sender, -1));
    });
  }

  /**
   * Reads a whole request body.
   * @throws PlumpError PLUMP_PROTOCOL if it exceeds `maxBytes` or the sender's total, PLUMP_TIMEOUT if it does not end
   */
  async read(sender: string, body: AsyncIterable<Buffer>, maxBytes: number): Promise<Buffer> {
    const chunks: Buffer[] = [];
    let length = 0;
    try {
      for await (const chunk of withIdleTimeout(body, { idleMs: BODY_TIMEOUT_MS, totalMs: BODY_TIMEOUT_MS })) {
        length += chunk.length;
        const all = add(this.#bytes, sender, chunk.length);
        if (length > maxBytes || all > MAX_BYTES)
          throw new PlumpError(
            'PLUMP_PROTOCOL',
            `RPC request too large: the limit is ${maxBytes} bytes, and ${MAX_BYTES} for all requests of a member`,
          );
        chunks.push(chunk);
      }
      return Buffer.concat(chunks);
    } finally {
      add(this.#bytes, sender, -length);
    }
  }
}

/** Adds to a sender's count and returns the result. A count of zero is removed. */
function add(counts: Map<string, number>, sender: string, amount: number): number {
  const now = (counts.get(sender) ?? 0) + amount;
  if (now > 0) counts.set(sender, now);
  else counts.delete(sender);
  return now;
}

// Limits the connections, calls and memory that one member can use in the RPC server, so that it cannot starve others.
import type { Socket } from 'node:net';
import { PlumpError } from '../../common/base/errors.ts';

/** Concurrent connections per member. A well-behaved client needs one, and one more for each migration. */
const MAX_CONNECTIONS = 128;
/** Concurrent calls per member. A well-behaved client has a few for each job. */
const MAX_CALLS = 4096;
/** The total size of one member's requests that are being read or carried out. */
const MAX_BYTES = 64 * 2 ** 20;

/** Counts the connections, calls and buffered bytes of each sender. */
export class SenderBounds {
  readonly #connections = new Map<string, number>();
  readonly #calls = new Map<string, number>();
  readonly #bytes = new Map<string, number>();

  /** Counts a new connection, and closes it if it exceeds its sender's limit. */
  admit(socket: Socket): void {
    const sender = socket.remoteAddress ?? '';
    if (add(this.#connections, sender, 1) > MAX_CONNECTIONS) socket.destroy();
    socket.once('close', () => add(this.#connections, sender, -1));
  }

  /** Adds to the bytes that are held for a sender, and returns whether they are within the limit. */
  buffer(sender: string, bytes: number): boolean {
    return add(this.#bytes, sender, bytes) <= MAX_BYTES;
  }

  /**
   * Carries out a call whose request has this size.
   * @throws PlumpError PLUMP_REFUSED if the sender's calls exceed a limit
   */
  async run(sender: string, bytes: number, call: () => Promise<unknown>): Promise<unknown> {
    const fits = this.buffer(sender, bytes);
    try {
      if (add(this.#calls, sender, 1) <= MAX_CALLS && fits) return await call();
      throw new PlumpError(
        'PLUMP_REFUSED',
        `a member may have ${MAX_CALLS} calls of ${MAX_BYTES} bytes in all at once`,
      );
    } finally {
      add(this.#calls, sender, -1);
      this.buffer(sender, -bytes);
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

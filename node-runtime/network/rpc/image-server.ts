// The target's end of an image connection: admits the announced source and passes its streams to the host.
import { createServer, type Server } from 'node:net';
import { messageOf } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import type { GuestRef } from '../../common/model/job/guest.ts';
import type { ImageReceiver } from '../../common/model/job/guest-ops.ts';
import { decompressed } from './compressed-stream.ts';
import { ImageLink } from './image-link.ts';
import { decodeHello, decodePart, type LanPath, negotiateDirect, sendRefusal } from './image-protocol.ts';

export interface ImageServerDeps {
  lanPathTo(member: string): LanPath;
  readonly images: ImageReceiver;
  readonly log: Log;
}

const HEARTBEAT_INTERVAL_MS = 3000;
/** The time that a source gets for its hello, and for each message of the negotiation. */
const GREETING_TIMEOUT_MS = 20_000;
/** The time that a source gets to read a refusal. Closing at once with unread data would reset the connection. */
const REFUSAL_TIMEOUT_MS = 2000;
/** The operation that receives each kind of stream. */
export const RECEIVERS = {
  shim: 'receiveShim',
  round: 'receiveRound',
  memory: 'receiveMemory',
  rest: 'receive',
} as const;

/** The copy for which a connection was admitted. */
interface Admitted {
  readonly ref: GuestRef;
  readonly sender: string;
  readonly token: string;
}

/** Returns the server for image connections. Closing it also ends the direct connections that it has negotiated. */
export function createImageServer(deps: ImageServerDeps): Server {
  const connections = new ImageConnections(deps);
  const server = createServer((socket) => void connections.serve(new ImageLink(socket), socket.remoteAddress ?? ''));
  return server.on('close', () => connections.closeAll());
}

class ImageConnections {
  readonly #deps: ImageServerDeps;
  readonly #links = new Set<ImageLink>();
  /** The connection of each migration, by its sender and token. A newer one replaces it. */
  readonly #current = new Map<string, ImageLink>();

  constructor(deps: ImageServerDeps) {
    this.#deps = deps;
  }

  closeAll(): void {
    for (const link of this.#links) link[Symbol.dispose]();
  }

  /** @param sender the overlay address of the peer, which WireGuard authenticates */
  serve(overlay: ImageLink, sender: string): Promise<void> {
    return this.#using(overlay, async () => {
      overlay.limitSilence(GREETING_TIMEOUT_MS);
      const admitted = { ...(await overlay.receive(decodeHello)), sender };
      const discarded = await this.#deps.images.admit(admitted.ref, sender, admitted.token);
      overlay.send({});
      const direct = await negotiateDirect(overlay, 'target', this.#deps.lanPathTo(sender));
      overlay.limitSilence(undefined);
      if (direct === undefined) return await this.#receiveStreams(overlay, admitted, discarded);
      void this.#using(direct, () => this.#receiveStreams(direct, admitted, discarded));
    });
  }

  /** Owns the link while the work runs, and reports a failure to the source. */
  async #using(link: ImageLink, work: () => Promise<void>): Promise<void> {
    this.#links.add(link);
    try {
      await work();
    } catch (error) {
      this.#deps.log.debug('an image connection has ended', { error: messageOf(error) });
      sendRefusal(link, error);
      await Promise.race([link.closed, new Promise((resolve) => setTimeout(resolve, REFUSAL_TIMEOUT_MS).unref())]);
    } finally {
      link[Symbol.dispose]();
      this.#links.delete(link);
    }
  }

  /** Receives streams until the source closes the connection or the copy is discarded. */
  async #receiveStreams(link: ImageLink, { ref, sender, token }: Admitted, discarded: AbortSignal): Promise<void> {
    const key = `${sender} ${token}`;
    this.#current.get(key)?.[Symbol.dispose]();
    this.#current.set(key, link);
    const heartbeat = setInterval(() => link.beat(), HEARTBEAT_INTERVAL_MS);
    void link.closed.then(() => clearInterval(heartbeat));
    const ended = Promise.withResolvers<never>();
    const onDiscard = () => ended.reject(discarded.reason as Error);
    ended.promise.catch(() => {});
    discarded.addEventListener('abort', onDiscard);
    try {
      for (;;) {
        discarded.throwIfAborted();
        const { part } = await Promise.race([link.receive(decodePart), ended.promise]);
        const blocks = decompressed((length) => link.read(length));
        await this.#deps.images[RECEIVERS[part]](ref, sender, token, blocks);
        link.send({});
      }
    } finally {
      discarded.removeEventListener('abort', onDiscard);
      if (this.#current.get(key) === link) this.#current.delete(key);
    }
  }
}

// The source's end of an image connection. All image streams of one migration share one connection.
import type { Socket } from 'node:net';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import type { GuestRef, ImageTarget } from '../../common/model/job/guest.ts';
import type { ImageDestination, ImagePart, SendImages } from '../../common/model/job/guest-ops.ts';
import { PORTS } from '../../common/model/net/ports.ts';
import { END_BLOCK, writeCompressed } from './compressed-stream.ts';
import { ImageLink } from './image-link.ts';
import { type LanPath, negotiateDirect, receiveAnswer } from './image-protocol.ts';

export interface ImageClientDeps {
  /** Connects through the overlay. */
  connectTcp(address: string, port: number): Socket;
  lanPathTo(member: string): LanPath;
  /** Returns the display name of the member at an overlay address. */
  nameOf(member: string): string;
  readonly log: Log;
  /** How long the target may send no heartbeat, or accept no bytes, in ms. */
  readonly timeoutMs?: number;
}

const TIMEOUT_MS = 20_000;
/** After a direct connection has broken, the overlay is used this long. The path may drop only large packets. */
const AVOID_DIRECT_MS = 600_000;
/** Smaller images pass the overlay in less time than it takes to set up a direct connection. */
const MIN_DIRECT_BYTES = 2 ** 20;

interface Connection {
  readonly link: ImageLink;
  readonly isDirect: boolean;
}

/** Sends images to other members. */
export class ImageClient implements Disposable {
  readonly #deps: ImageClientDeps;
  readonly #timeoutMs: number;
  /** By the target's address and the token of the migration. */
  readonly #connections = new Map<string, Connection>();
  /** When a direct connection to each member last broke. */
  readonly #brokenAt = new Map<string, number>();

  constructor(deps: ImageClientDeps) {
    this.#deps = deps;
    this.#timeoutMs = deps.timeoutMs ?? TIMEOUT_MS;
  }

  readonly send: SendImages = async (ref, to, part, images) => {
    let connection: Connection | undefined;
    try {
      connection = this.#connections.get(keyOf(to)) ?? (await this.#connect(ref, to));
      await this.#upload(connection.link, part, images);
      if (part === 'rest') connection.link[Symbol.dispose]();
    } catch (cause) {
      connection?.link[Symbol.dispose]();
      if (cause instanceof PlumpError) throw cause;
      if (connection?.isDirect === true) this.#brokenAt.set(to.overlay, performance.now());
      const message = `${this.#deps.nameOf(to.overlay)} does not answer (${messageOf(cause)})`;
      throw new PlumpError('PLUMP_UNREACHABLE', message, { cause });
    }
  };

  [Symbol.dispose](): void {
    for (const { link } of this.#connections.values()) link[Symbol.dispose]();
  }

  async #connect(ref: GuestRef, to: ImageDestination): Promise<Connection> {
    const { connectTcp, nameOf, log } = this.#deps;
    const overlay = this.#watched(new ImageLink(connectTcp(to.overlay, PORTS.images)));
    const isSmall = (to.expectedBytes ?? Infinity) < MIN_DIRECT_BYTES;
    let direct: ImageLink | undefined;
    try {
      overlay.send({ ref: { ...ref, generation: to.generation }, token: to.token });
      await receiveAnswer(overlay);
      direct = await negotiateDirect(overlay, 'source', this.#lanPathTo(to.overlay, isSmall));
    } catch (error) {
      overlay[Symbol.dispose]();
      throw error;
    }
    if (direct) overlay[Symbol.dispose]();
    else if (!isSmall) log.warn('no direct connection: the images take the slower overlay', { to: nameOf(to.overlay) });
    const connection = { link: direct ? this.#watched(direct) : overlay, isDirect: direct !== undefined };
    this.#connections.set(keyOf(to), connection);
    void connection.link.closed.then(() => {
      connection.link[Symbol.dispose]();
      this.#connections.delete(keyOf(to));
    });
    return connection;
  }

  /** Bytes that the kernel accepted may never arrive. The missing heartbeat shows a target that has lost power. */
  #watched(link: ImageLink): ImageLink {
    link.limitSilence(this.#timeoutMs);
    return link;
  }

  #lanPathTo(member: string, isSmall: boolean): LanPath {
    const path = this.#deps.lanPathTo(member);
    const isAvoided = performance.now() - (this.#brokenAt.get(member) ?? -Infinity) < AVOID_DIRECT_MS;
    return isAvoided || isSmall ? { ...path, addresses: [] } : path;
  }

  /** A target that refuses the images answers before the upload is complete, so the answer decides the outcome. */
  async #upload(link: ImageLink, part: ImagePart, images: AsyncIterable<Uint8Array>): Promise<void> {
    const stalled = () => link.destroy(new Error(`the image stream made no progress for ${this.#timeoutMs / 1000} s`));
    const write = async (bytes: Uint8Array) => {
      const timer = setTimeout(stalled, this.#timeoutMs);
      await link.write(bytes).finally(() => clearTimeout(timer));
    };
    link.send({ part });
    writeCompressed(images, write)
      .then(() => write(END_BLOCK))
      .catch((error: Error) => link.destroy(error));
    await receiveAnswer(link);
  }
}

function keyOf({ overlay, token }: ImageTarget): string {
  return `${overlay} ${token}`;
}

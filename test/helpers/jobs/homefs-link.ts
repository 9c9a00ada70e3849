// The network between a homefs client and its server. It counts requests, and can delay, cut and break connections.
import { once } from 'node:events';
import net from 'node:net';
import { setTimeout as wait } from 'node:timers/promises';
import type { BlockProxy } from './block-proxy.ts';

const [HELLO_BYTES, FRAME_BYTES, FRAME_REQUEST, FLAG_ANSWERED] = [48, 32, 1, 1];
/** FORGET, RELEASE, RELEASEDIR, INTERRUPT and BATCH_FORGET, for which no task waits. */
const IN_BACKGROUND = new Set([2, 18, 29, 36, 42]);
/** The start of a FRAME_STORE, whose payload ends with the port for blocks. */
const STORE_FRAME = Buffer.from([8, 0, 0, 0, 14, 0, 0, 0]);
const PIECE_BYTES = 4096;

export class HomefsLink implements Disposable {
  /** The FUSE opcodes of the requests for which a task has waited. */
  requests: number[] = [];
  /** The delay of what the server sends. */
  delayMs = 0;
  /** Gives a further delay for each piece of data in either direction. The pieces keep their order. */
  jitterMs: (() => number) | undefined;
  /** The number of bytes that the server has sent. */
  bytesFromHome = 0;
  bytesToHome = 0;
  /** The speed in each direction. */
  bytesPerMs: number | undefined;
  /** Home gets the port of this proxy in place of the client's port for blocks. */
  proxy: BlockProxy | undefined;
  /** Each connection breaks after it has carried this many bytes. */
  breaksAfter = Number.POSITIVE_INFINITY;
  connections = 0;
  #isCut = false;
  readonly #listener = net.createServer({ noDelay: true });
  readonly #sockets = new Set<net.Socket>();

  static async to(port: number): Promise<HomefsLink> {
    const link = new HomefsLink();
    link.#listener.on('connection', (client) => link.#connect(client, port)).listen(0, '::1');
    await once(link.#listener, 'listening');
    return link;
  }

  get port(): number {
    return (this.#listener.address() as net.AddressInfo).port;
  }

  setCut(isCut: boolean): void {
    this.#isCut = isCut;
    if (isCut) for (const socket of this.#sockets) socket.destroy();
  }

  #connect(client: net.Socket, port: number): void {
    if (this.#isCut) return void client.destroy();
    this.connections++;
    const server = net.connect({ host: '::1', port, noDelay: true });
    server.on('error', ({ code }: NodeJS.ErrnoException) => code === 'ECONNREFUSED' && this.#listener.close());
    let carried = 0;
    const carry = (to: net.Socket, bytes: Buffer) => {
      const room = this.breaksAfter - carried;
      carried += bytes.length;
      if (room >= bytes.length) to.write(bytes);
      else if (room >= 0) to.write(bytes.subarray(0, room), () => to.destroy());
    };
    const count = this.#requestCounter();
    const [toServer, toClient] = [this.#delayed(), this.#delayed()];
    client.on('data', (bytes: Buffer) => {
      this.bytesToHome += bytes.length;
      this.#insertProxy(bytes);
      count(bytes);
      for (const piece of this.#piecesOf(bytes)) toServer(0, () => carry(server, piece));
    });
    server.on('data', (bytes: Buffer) => {
      this.bytesFromHome += bytes.length;
      for (const piece of this.#piecesOf(bytes)) toClient(this.delayMs, () => carry(client, piece));
    });
    for (const [socket, other] of [
      [client, server],
      [server, client],
    ] as const) {
      this.#sockets.add(socket);
      socket.on('error', () => {}).on('close', () => (this.#sockets.delete(socket), other.destroy()));
    }
  }

  #insertProxy(bytes: Buffer): void {
    const at = this.proxy?.holderPort === 0 ? bytes.indexOf(STORE_FRAME) : -1;
    if (this.proxy === undefined || at < 0) return;
    this.proxy.holderPort = bytes.readUInt32LE(at + FRAME_BYTES + 4);
    bytes.writeUInt32LE(this.proxy.port, at + FRAME_BYTES + 4);
  }

  #piecesOf(bytes: Buffer): Buffer[] {
    if (this.bytesPerMs === undefined) return [bytes];
    const count = Math.ceil(bytes.length / PIECE_BYTES);
    return Array.from({ length: count }, (_, index) => bytes.subarray(index * PIECE_BYTES, (index + 1) * PIECE_BYTES));
  }

  #delayed(): (delayMs: number, send: () => void) => void {
    let [last, waiting] = [Promise.resolve(), 0];
    return (delayMs, send) => {
      const totalMs = delayMs + (this.jitterMs?.() ?? 0);
      const pieceMs = this.bytesPerMs === undefined ? 0 : PIECE_BYTES / this.bytesPerMs;
      if (totalMs + pieceMs === 0 && waiting === 0) return send();
      waiting++;
      const turn = pieceMs === 0 ? last : last.then(() => wait(pieceMs));
      last = Promise.all([turn, totalMs > 0 && wait(totalMs)]).then(() => (waiting--, send()));
    };
  }

  #requestCounter(): (bytes: Buffer) => void {
    let [pending, skip] = [Buffer.alloc(0), HELLO_BYTES];
    return (bytes) => {
      pending = Buffer.concat([pending, bytes]);
      for (;;) {
        const skipped = Math.min(skip, pending.length);
        [pending, skip] = [pending.subarray(skipped), skip - skipped];
        if (pending.length < FRAME_BYTES + 8) return;
        const opcode = pending.readUInt32LE(FRAME_BYTES + 4);
        const isAwaited =
          pending[4] === FRAME_REQUEST && !(pending.readUInt8(6) & FLAG_ANSWERED) && !IN_BACKGROUND.has(opcode);
        if (isAwaited) this.requests.push(opcode);
        skip = FRAME_BYTES + 8 * Math.ceil(pending.readUInt32LE(0) / 8);
      }
    };
  }

  [Symbol.dispose](): void {
    this.setCut(true);
    this.#listener.close();
  }
}

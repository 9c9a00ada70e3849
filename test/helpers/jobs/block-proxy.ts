// Stands between a homefs client and the hosts that fetch its blocks, and can make that client seem faulty.
import { once } from 'node:events';
import net from 'node:net';
import { BLOCK_PORTS } from '#runtime/common/model/net/ports.ts';

export const TICKET_BYTES = 64;
export const BLOCK_FOUND = 1;
export const BLOCK_MISSING = 2;

export type Behaviour = 'honest' | 'hangs' | 'dies' | 'lies';

export class BlockProxy implements Disposable {
  /** It is asked for each piece of data that the holder sends. */
  behaviour: () => Behaviour = () => 'honest';
  /** The tickets that other hosts have presented. */
  tickets: Buffer[] = [];
  /** What the holder has sent. */
  bytes = 0;
  /** The port of the holder itself. */
  holderPort = 0;
  readonly #listener = net.createServer({ noDelay: true }, (asker) => this.#connect(asker));
  readonly #sockets = new Set<net.Socket>();

  /** A host connects only to a port for blocks. The clients take those from the other end. */
  static async open(): Promise<BlockProxy> {
    const proxy = new BlockProxy();
    for (let port: number = BLOCK_PORTS.last; port >= BLOCK_PORTS.first; port--) {
      const listening = once(proxy.#listener.listen(port, '::1'), 'listening');
      if (await listening.catch(() => false)) return proxy;
    }
    throw new Error('all ports for blocks are taken');
  }

  get port(): number {
    return (this.#listener.address() as net.AddressInfo).port;
  }

  /** Presents a ticket to the holder, and returns the first byte of its answer. */
  async present(ticket: Buffer): Promise<number | undefined> {
    const socket = net.connect(this.holderPort, '::1');
    socket.write(ticket);
    const [answer] = await once(socket, 'data');
    socket.destroy();
    return answer[0];
  }

  #connect(asker: net.Socket): void {
    const holder = net.connect({ host: '::1', port: this.holderPort, noDelay: true });
    asker.on('data', (ticket: Buffer) => {
      this.tickets.push(ticket);
      holder.write(ticket);
    });
    holder.on('data', (bytes: Buffer) => {
      const behaviour = this.behaviour();
      this.bytes += bytes.length;
      if (behaviour === 'lies' && bytes.length > 1) bytes.writeUInt8(bytes.readUInt8(1) ^ 1, 1);
      if (behaviour === 'dies') asker.destroy();
      else if (behaviour === 'hangs') holder.pause();
      else asker.write(bytes);
    });
    for (const [socket, other] of [
      [asker, holder],
      [holder, asker],
    ] as const) {
      this.#sockets.add(socket);
      socket.on('error', () => {});
      socket.on('close', () => {
        this.#sockets.delete(socket);
        other.end();
      });
    }
  }

  [Symbol.dispose](): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#listener.close();
  }
}

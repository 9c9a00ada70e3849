// A TLS 1.3 connection on the LAN that is authenticated by a one-time pre-shared key (RFC 8446, section 2.2).
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { ImageLink } from './image-link.ts';

/** What the other member needs in order to connect. The key is secret, so an offer travels only in the overlay. */
export interface DirectOffer {
  /** 32 random bytes in hexadecimal. */
  readonly key: string;
  readonly port: number;
}

/** A listener for one connection. Disposing of it closes the port, and every socket that was not taken. */
export interface DirectListener extends Disposable {
  readonly offer: DirectOffer;
  /** Waits for the connection that has proved the key, and passes its ownership to the caller. */
  take(): Promise<ImageLink>;
}

const KEY_BYTES = 32;
/** A firewall that drops packets shows only by this timeout. The peer's kernel answers even if its agent is busy. */
const CONNECT_TIMEOUT_MS = 1000;
const HANDSHAKE_TIMEOUT_MS = 8000;
const MAX_CONNECTIONS = 8;
/** The maximum size of a TLS record (RFC 8446, section 5.1). */
const RECORD_BYTES = 2 ** 14;
/**
 * AES-GCM takes half the time of ChaCha20 on a CPU with AES-NI, and five times as long on others. An end offers it only
 * if its own CPU is of the first kind. No certificate is trusted.
 */
function tlsOptions(hasAesNi: boolean) {
  const ciphers = `${hasAesNi ? 'TLS_AES_128_GCM_SHA256:' : ''}TLS_CHACHA20_POLY1305_SHA256`;
  return { minVersion: 'TLSv1.3' as const, ciphers, ca: [] };
}

/** Loaded on first use, because members that cannot migrate run this code on an engine without TLS. */
function tls() {
  return process.getBuiltinModule('node:tls');
}

/**
 * Listens for one peer with a fresh key.
 * @param peers the peer's IPv4 addresses; connections from others are closed before a byte is read
 * @param port the preferred port; another one is used while it is taken
 */
export async function listenDirect(peers: readonly string[], port: number, hasAesNi = false): Promise<DirectListener> {
  const key = randomBytes(KEY_BYTES);
  const accepted = Promise.withResolvers<Socket>();
  const handshakes = tls().createServer({ ...tlsOptions(hasAesNi), pskCallback: () => key }, accepted.resolve);
  handshakes.on('secureConnection', (socket) => socket.on('error', () => {}));
  const untaken = new Set<Socket>();
  const server = createServer((socket) => {
    if (!peers.includes(socket.remoteAddress ?? '')) return void socket.destroy();
    untaken.add(socket);
    handshakes.emit('connection', socket);
  });
  server.maxConnections = MAX_CONNECTIONS;
  await listen(server, port).catch(() => listen(server, 0));
  server.on('error', () => {});
  return {
    offer: { key: key.toString('hex'), port: (server.address() as AddressInfo).port },
    async take() {
      const timer = setTimeout(() => accepted.reject(new Error('the TLS handshake timed out')), HANDSHAKE_TIMEOUT_MS);
      const secure = await accepted.promise.finally(() => clearTimeout(timer));
      for (const socket of untaken)
        if (socket.remotePort === secure.remotePort && socket.remoteAddress === secure.remoteAddress)
          untaken.delete(socket);
      return new ImageLink(secure);
    },
    [Symbol.dispose]() {
      server.close();
      for (const socket of untaken) socket.destroy();
    },
  };
}

async function listen(server: Server, port: number): Promise<void> {
  await once(server.listen(port, '0.0.0.0'), 'listening');
}

/** Connects to a listener. @throws if the port is blocked, or the other end does not prove the key */
export async function connectDirect(address: string, { key, port }: DirectOffer, hasAesNi = false): Promise<ImageLink> {
  // Reading into one buffer halves the receiver's CPU time. Node.js offers that only to the end that connects.
  const buffer = Buffer.allocUnsafe(RECORD_BYTES);
  const callback = (length: number) => (
    link.deliver(length === RECORD_BYTES ? buffer : buffer.subarray(0, length)), true
  );
  const options = { ...tlsOptions(hasAesNi), onread: { buffer, callback } };
  const socket = tls().connect({
    ...options,
    host: address,
    port,
    pskCallback: () => ({ psk: Buffer.from(key, 'hex'), identity: 'plumpos' }),
    // This is called only if the server has sent a certificate instead of proving the key.
    checkServerIdentity: () => new Error('the server does not know the key'),
  });
  const link: ImageLink = new ImageLink(socket);
  const giveUp = () => socket.destroy(new Error(`connecting to ${address}:${port} timed out`));
  // The check follows the next poll for I/O, so that a busy event loop is not mistaken for a firewall.
  const checkConnected = () => setImmediate(() => socket.connecting && giveUp());
  const timers = [setTimeout(checkConnected, CONNECT_TIMEOUT_MS), setTimeout(giveUp, HANDSHAKE_TIMEOUT_MS)];
  await once(socket, 'secureConnect').finally(() => timers.forEach(clearTimeout));
  return link;
}

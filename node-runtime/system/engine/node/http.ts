// node:http: the server and the client of the agent's local API.
import { abortError, codedError } from '../errors.ts';
import { type Headers, type IncomingMessage, OutgoingMessage, readMessage } from './http-message.ts';
import { connect, Server as NetServer, type Socket } from './net.ts';

/** How long a client may go on sending after its response. Closing at once could make it miss the response. */
const LINGER_MS = 2000;

class ServerResponse extends OutgoingMessage {
  statusCode = 200;

  writeHead(status: number, headers: Headers = {}): this {
    for (const [name, value] of Object.entries(headers)) this.setHeader(name, value);
    this.statusCode = status;
    this.headersSent = true;
    return this;
  }

  /** HTTP allows an empty reason phrase (RFC 9112, section 4). */
  protected firstLine(): string {
    return `HTTP/1.1 ${this.statusCode} ${this.statusCode === 200 ? 'OK' : ''}`;
  }
}

class Server extends NetServer {
  /** The time within which a whole request must arrive, or 0 for no limit. */
  requestTimeout = 300_000;

  constructor() {
    super();
    this.on('connection', (socket: Socket) => this.#serve(socket));
  }

  closeAllConnections(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  #serve(socket: Socket): void {
    let request: IncomingMessage | undefined;
    const expire = () => void (request?.complete || socket.destroy());
    let timer = this.requestTimeout > 0 ? setTimeout(expire, this.requestTimeout).unref() : undefined;
    socket.on('error', () => {}).on('close', () => clearTimeout(timer));
    readMessage(socket, 'REQUEST', (message) => {
      request = message;
      const response = new ServerResponse(socket).on('error', () => {});
      response.on('finish', () => {
        if (message.complete || socket.destroyed) return void socket.destroy();
        clearTimeout(timer);
        timer = setTimeout(() => socket.destroy(), LINGER_MS).unref();
        socket.removeAllListeners('data').resume().end();
      });
      this.emit('request', message, response);
    });
  }
}

export function createServer(handle: (request: IncomingMessage, response: ServerResponse) => void): Server {
  return new Server().on('request', handle);
}

interface RequestOptions {
  readonly method?: string;
  readonly path?: string;
  readonly headers?: Headers;
  readonly socketPath?: string;
  readonly host?: string;
  readonly port?: number;
  readonly timeout?: number;
  readonly signal?: AbortSignal;
  createConnection?(): Socket;
}

class ClientRequest extends OutgoingMessage {
  readonly #line: string;

  constructor(options: RequestOptions) {
    const { method = 'GET', path = '/', headers, socketPath, host, port, timeout, signal } = options;
    if (/[^!-\u00ff]/.test(path))
      throw codedError('ERR_UNESCAPED_CHARACTERS', 'Request path contains unescaped characters');
    super(options.createConnection?.() ?? connect({ path: socketPath, host, port }));
    this.#line = `${method} ${path} HTTP/1.1`;
    for (const [name, value] of Object.entries({ host: 'localhost', ...headers })) this.setHeader(name, value);
    if (timeout !== undefined) this.socket.setTimeout(timeout).on('timeout', () => this.emit('timeout'));
    this.#awaitResponse();
    if (signal === undefined) return;
    // As in Node.js, a request with a signal needs no listener for the error that aborts it.
    this.on('error', () => {});
    const abort = () => void this.destroy(abortError(signal));
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort);
    this.socket.on('close', () => signal.removeEventListener('abort', abort));
  }

  protected firstLine(): string {
    return this.#line;
  }

  /** Until the response begins, a failure is an error of the request. Afterwards it is one of the response. */
  #awaitResponse(): void {
    let response: IncomingMessage | undefined;
    this.socket.on('error', (error: Error) => response || this.destroy(error));
    this.socket.prependListener('close', () => response || this.destroy(codedError('ECONNRESET', 'socket hang up')));
    readMessage(this.socket, 'RESPONSE', (message) => {
      response = message.on('end', () => this.socket.destroy());
      if (!this.emit('response', message)) message.resume();
    });
  }
}

export function request(options: RequestOptions, responded?: (response: IncomingMessage) => void): ClientRequest {
  const sent = new ClientRequest(options);
  return responded ? sent.once('response', responded) : sent;
}

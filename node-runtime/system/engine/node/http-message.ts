// Reads and writes the messages of node:http. Every connection carries one request and one response.
import { HTTPParser } from 'http-parser-js';
import { codedError } from '../errors.ts';
import { bytesOf } from './buffer.ts';
import type { Socket } from './net-socket.ts';
import { Readable, Writable } from './stream.ts';

const MAX_HEADER_BYTES = 16_384;

export type Headers = Record<string, string | number>;
type Done = (error?: Error | null) => void;

export class IncomingMessage extends Readable {
  readonly socket: Socket;
  readonly headers = Object.create(null) as Record<string, string>;
  method: string | undefined;
  url: string | undefined;
  statusCode: number | undefined;
  complete = false;

  constructor(socket: Socket) {
    super();
    this.socket = socket;
  }

  override _read(): void {
    this.socket.resume();
  }

  /** Like Node.js, reports a lost connection only if something listens for errors. */
  override _destroy(error: Error | null, done: Done): void {
    // A request that its handler stops reading still gets a response.
    if (!this.complete && this.method === undefined) this.socket.destroy();
    done(this.listenerCount('error') > 0 ? error : null);
  }
}

/** Parses the first message on a socket, and ignores what follows it. Invalid input destroys the socket. */
export function readMessage(socket: Socket, kind: 'REQUEST' | 'RESPONSE', arrived: (message: IncomingMessage) => void) {
  const message = new IncomingMessage(socket);
  const parser = Object.assign(new HTTPParser(kind), { maxHeaderSize: MAX_HEADER_BYTES });
  parser[HTTPParser.kOnHeadersComplete] = ({ headers, method, url, statusCode }) => {
    if (message.complete) return;
    for (let at = 0; at < headers.length; at += 2)
      message.headers[`${headers[at]}`.toLowerCase()] = `${headers[at + 1]}`;
    // The parser takes any number as a length, and would never finish a body with a negative one.
    if (!/^\d+$/.test(message.headers['content-length'] ?? '0')) throw new InvalidMessage('invalid Content-Length');
    Object.assign(message, kind === 'REQUEST' ? { method: HTTPParser.methods[method], url } : { statusCode });
    arrived(message);
  };
  parser[HTTPParser.kOnBody] = (chunk, offset, length) => {
    if (!(length >= 0)) throw new InvalidMessage('invalid chunk size');
    if (!message.complete && !message.push(chunk.subarray(offset, offset + length))) socket.pause();
  };
  parser[HTTPParser.kOnMessageComplete] = () => {
    if (message.complete) return;
    message.complete = true;
    message.push(null);
    socket.resume();
  };
  socket.on('data', (chunk: Buffer) => {
    try {
      const result: unknown = message.complete ? 0 : parser.execute(chunk);
      if (result instanceof Error) throw new InvalidMessage(result.message);
      // The parser limits the headers, but not the lines between chunks.
      if (String(Reflect.get(parser, 'line')).length > MAX_HEADER_BYTES) throw new InvalidMessage('line too long');
    } catch (error) {
      if (!(error instanceof InvalidMessage)) throw error;
      socket.destroy(codedError('HPE_INVALID_CONSTANT', `Parse Error: ${error.message}`));
    }
  });
  socket.on('end', () => void parser.finish());
  socket.on('close', () => message.complete || message.destroy(codedError('ECONNRESET', 'aborted')));
}

class InvalidMessage extends Error {}

/** A body that is given to `end` at once is sent with its length, and any other in chunks. */
export abstract class OutgoingMessage extends Writable {
  readonly socket: Socket;
  headersSent = false;
  readonly #headers: Headers = {};
  #isHeadWritten = false;

  constructor(socket: Socket) {
    super({ autoDestroy: false });
    this.socket = socket;
    socket.on('close', () => this.destroy());
  }

  protected abstract firstLine(): string;

  setHeader(name: string, value: string | number): this {
    if (/[\r\n]/.test(name + value)) throw codedError('ERR_INVALID_CHAR', `Invalid character in header ${name}`);
    this.#headers[name.toLowerCase()] = value;
    return this;
  }

  override end(body?: unknown, ...rest: unknown[]): this {
    const isBody = typeof body === 'string' || body instanceof Uint8Array;
    if (!this.#isHeadWritten) this.#headers['content-length'] = isBody ? bytesOf(body).length : 0;
    return super.end(body, ...(rest as []));
  }

  override _write(chunk: Buffer, _encoding: string, done: Done): void {
    const isChunked = chunk.length > 0 && !('content-length' in this.#headers);
    const [before, after] = isChunked ? [`${chunk.length.toString(16)}\r\n`, '\r\n'] : ['', ''];
    this.socket.write(Buffer.concat([bytesOf(this.#head() + before, 'latin1'), chunk, bytesOf(after)]), () => done());
  }

  override _final(done: Done): void {
    const last = this.#head() + ('content-length' in this.#headers ? '' : '0\r\n\r\n');
    if (last === '') done();
    else this.socket.write(last, 'latin1', () => done());
  }

  override _destroy(error: Error | null, done: Done): void {
    this.socket.destroy();
    done(error);
  }

  /** Returns the first line and the headers at the first call, and afterwards an empty string. */
  #head(): string {
    if (this.#isHeadWritten) return '';
    this.#isHeadWritten = this.headersSent = true;
    const framing = 'content-length' in this.#headers ? {} : { 'transfer-encoding': 'chunked' };
    const all = Object.entries({ ...this.#headers, ...framing, connection: 'close' });
    return `${this.firstLine()}\r\n${all.map(([name, value]) => `${name}: ${value}\r\n`).join('')}\r\n`;
  }
}

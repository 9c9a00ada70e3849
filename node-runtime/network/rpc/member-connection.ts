// One held TCP connection to a member, which carries any number of calls at the same time.
import type { Socket } from 'node:net';
import { LineReader } from './line-reader.ts';
import { decodeRefusal, formatLine, MAX_LINE_BYTES, parseLine, type RpcLine, valueOf } from './rpc-line.ts';

/** The server keeps an idle connection for longer, so that the client is the one who closes it. */
const IDLE_TIMEOUT_MS = 60_000;

/** A call that was sent. */
export interface SentCall {
  /** Rejects with a PlumpError if the member refuses, and with another error if the connection fails. */
  readonly response: Promise<unknown>;
  /** Stops waiting and rejects `response`. The member may still carry out the call. */
  abandon(reason: Error): void;
}

/** Matches responses to calls. It closes itself when it has been idle for a while or has stopped delivering. */
export class MemberConnection {
  readonly #socket: Socket;
  readonly #reader = new LineReader();
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>();
  readonly #idleTimer: NodeJS.Timeout;
  #lastId = 0;
  #chunksReceived = 0;
  #usable = true;

  constructor(socket: Socket) {
    this.#socket = socket;
    socket.setNoDelay(true);
    socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    socket.on('error', (error) => this.close(error));
    socket.on('end', () => this.close(new Error('the connection was closed')));
    this.#idleTimer = setTimeout(() => this.#pending.size === 0 && this.#retire(), IDLE_TIMEOUT_MS).unref();
  }

  /** Whether new calls should use this connection. */
  get usable(): boolean {
    return this.#usable;
  }

  /** Whether the member has ever answered on this connection. */
  get proven(): boolean {
    return this.#chunksReceived > 0;
  }

  send(name: string, args: readonly unknown[]): SentCall {
    const id = ++this.#lastId;
    const call = Promise.withResolvers<unknown>();
    const receivedBefore = this.#chunksReceived;
    this.#pending.set(id, call);
    this.#socket.write(formatLine(id, name, args));
    const abandon = (reason: Error) => {
      if (!this.#pending.has(id)) return;
      // After a network failure TCP retransmits at ever longer intervals, and a new connection recovers sooner.
      if (this.#chunksReceived === receivedBefore) this.#usable = false;
      this.#take(id)?.reject(reason);
    };
    return { response: call.promise, abandon };
  }

  /** Fails every pending call. */
  close(reason: Error): void {
    for (const call of this.#pending.values()) call.reject(reason);
    this.#pending.clear();
    this.#retire();
  }

  #retire(): void {
    this.#usable = false;
    clearTimeout(this.#idleTimer);
    this.#socket.destroy();
  }

  #receive(chunk: Buffer): void {
    this.#chunksReceived++;
    for (const text of this.#reader.push(chunk)) {
      const line = parseLine(text);
      if (line === undefined) return this.close(new Error('its response is malformed'));
      this.#settle(line);
    }
    if (this.#reader.buffered > MAX_LINE_BYTES) this.close(new Error(`its response exceeds ${MAX_LINE_BYTES} bytes`));
  }

  #settle(line: RpcLine): void {
    const call = this.#take(line.id);
    try {
      const value = valueOf(line, "a member's response");
      if (line.word === 'ok') call?.resolve(value);
      else call?.reject(decodeRefusal(value));
    } catch (error) {
      call?.reject(error);
    }
  }

  #take(id: number): PromiseWithResolvers<unknown> | undefined {
    const call = this.#pending.get(id);
    this.#pending.delete(id);
    if (this.#pending.size > 0) return call;
    if (this.#usable) this.#idleTimer.refresh();
    else this.#retire();
    return call;
  }
}

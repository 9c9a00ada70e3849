// Framing for the control socket between the `plumpos lab` commands and the lab process.

import { once } from 'node:events';
import type { Socket } from 'node:net';
import { encodeFrame, FrameReader } from '../frames.ts';

/**
 * Frame types in addition to those of the command channel (frames.ts). The reply to a request is any number of notices,
 * then a result or an error. The frames of an attached program pass in between.
 */
export const CONTROL = { request: 32, notice: 33, result: 34, error: 35 } as const;

type OnFrame = (type: number, payload: Buffer) => void;

/** A Unix socket as a stream of frames. */
export class Wire implements Disposable {
  readonly #socket: Socket;
  /** Aborts when the connection closes. */
  readonly closed: AbortSignal;
  #onFrame: OnFrame | undefined;
  readonly #held: [type: number, payload: Buffer][] = [];

  constructor(socket: Socket) {
    this.#socket = socket;
    const reader = new FrameReader();
    const closed = new AbortController();
    this.closed = closed.signal;
    socket.on('data', (chunk: Buffer) => {
      try {
        for (const { type, payload } of reader.feed(chunk)) this.#take(type, payload);
      } catch (error) {
        socket.destroy(error as Error);
      }
    });
    socket.on('error', () => {});
    socket.on('close', () => closed.abort());
  }

  /** Sets the frame handler, which first receives any buffered frames. */
  set onFrame(onFrame: OnFrame) {
    this.#onFrame = onFrame;
    for (const [type, payload] of this.#held.splice(0)) onFrame(type, payload);
  }

  /** Buffers frames until a new handler is set. A program's input can arrive right after the request to start it. */
  hold(): void {
    this.#onFrame = undefined;
  }

  #take(type: number, payload: Buffer): void {
    if (this.#onFrame) this.#onFrame(type, payload);
    else this.#held.push([type, Buffer.from(payload)]);
  }

  /** Returns false under backpressure; wait for {@link drained} before sending more. */
  send(type: number, payload?: Uint8Array): boolean {
    return this.#socket.destroyed || this.#socket.write(encodeFrame(0, type, payload));
  }

  sendJson(type: number, value: unknown): void {
    this.send(type, Buffer.from(JSON.stringify(value ?? null)));
  }

  /** Resolves when the write buffer has drained or the connection has closed. */
  async drained(): Promise<void> {
    await once(this.#socket, 'drain', { signal: this.closed }).catch(() => {});
  }

  /** Closes once everything is sent. */
  end(): void {
    this.#socket.end();
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }
}

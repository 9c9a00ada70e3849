// The client of the command channel: runs programs and opens Unix sockets in a VM through lab-agent, without a network.

import { randomBytes } from 'node:crypto';
import http from 'node:http';
import type { Duplex } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { EXEC_FLAG, encodeFrame, FRAME, FrameReader } from './frames.ts';
import { Session } from './session.ts';

export interface StartOptions {
  /** Run it on a terminal, which merges stdout and stderr. */
  readonly tty?: boolean;
  /** Run it in the background without input or output. The exit status only says whether it started. */
  readonly detach?: boolean;
  onStderr?(chunk: Buffer): void;
}

export interface ExecOptions {
  readonly stdin?: string | Uint8Array;
  readonly tty?: boolean;
  readonly detach?: boolean;
  readonly signal?: AbortSignal;
  /** Defaults to 60 s. */
  readonly timeoutMs?: number;
}

export interface ExecResult {
  readonly status: number;
  readonly stdout: Buffer;
  readonly stderr: Buffer;
}

/** An HTTP response from a Unix socket in the VM. */
export interface HttpAnswer {
  readonly status: number;
  readonly body: string;
}

const PING_MS = 200;
const DEFAULT_TIMEOUT_MS = 60_000;
const SIGKILL = 9;

/** One channel serves a VM for its whole life. */
export class Channel implements Disposable {
  readonly #stream: Duplex;
  readonly #sessions = new Map<number, Session>();
  readonly #name = randomBytes(8);
  readonly #hello = Promise.withResolvers<void>();
  #greeted = false;
  #nextId = 1;
  #failure: Error | undefined;

  constructor(stream: Duplex) {
    this.#stream = stream;
    this.#hello.promise.catch(() => {});
    const reader = new FrameReader();
    stream.on('data', (chunk: Buffer) => {
      try {
        for (const frame of reader.feed(chunk)) this.#receive(frame.id, frame.type, frame.payload);
      } catch (error) {
        this.#fail(error as Error);
      }
    });
    const gone = () => this.#fail(new PlumpError('PLUMP_VM', 'command channel: the virtual machine has ended'));
    stream.on('error', gone);
    stream.on('close', gone);
  }

  /** Whether lab-agent has answered. */
  get open(): boolean {
    return this.#greeted;
  }

  /**
   * Waits until lab-agent answers. The hello frame is repeated, because lab-agent may not have started yet.
   * @throws PlumpError PLUMP_VM if the VM exits, or the signal's reason.
   */
  async ready(signal: AbortSignal): Promise<void> {
    const ping = () => this.#stream.write(encodeFrame(0, FRAME.hello, this.#name));
    const stop = () => this.#hello.reject(signal.reason as Error);
    if (this.#greeted) return;
    signal.throwIfAborted();
    const timer = setInterval(ping, PING_MS);
    signal.addEventListener('abort', stop, { once: true });
    try {
      ping();
      await this.#hello.promise;
    } finally {
      clearInterval(timer);
      signal.removeEventListener('abort', stop);
    }
  }

  /** Starts a program; the result streams its input and output. */
  start(argv: readonly string[], options: StartOptions = {}): Session {
    const flags = (options.tty ? EXEC_FLAG.tty : 0) | (options.detach ? EXEC_FLAG.detach : 0);
    const args = Buffer.from(argv.map((arg) => `${arg}\0`).join(''));
    return this.#session(FRAME.exec, Buffer.concat([Uint8Array.of(flags), args]), options.onStderr?.bind(options));
  }

  /** Connects, as root, to a Unix socket in the VM. */
  connect(unixPath: string): Session {
    return this.#session(FRAME.connect, Buffer.from(`${unixPath}\0`));
  }

  /**
   * Runs a program and waits for it to exit.
   * @throws PlumpError PLUMP_TIMEOUT after killing a program that took too long, PLUMP_VM if the VM exits.
   */
  async exec(argv: readonly string[], options: ExecOptions = {}): Promise<ExecResult> {
    const stderr: Buffer[] = [];
    const session = this.start(argv, {
      tty: options.tty ?? false,
      detach: options.detach ?? false,
      onStderr: (chunk) => void stderr.push(chunk),
    });
    const stdout = buffer(session);
    stdout.catch(() => {});
    session.end(options.stdin ?? '');
    const timeoutMs = options.timeoutMs ?? DEFAULT_TIMEOUT_MS;
    const timeoutError = new PlumpError(
      'PLUMP_TIMEOUT',
      `'${argv.join(' ')}' did not end within ${timeoutMs / 1000} s`,
    );
    const status = await this.#waitForExit(session, timeoutMs, timeoutError, options.signal);
    return { status, stdout: await stdout, stderr: Buffer.concat(stderr) };
  }

  /**
   * Sends an HTTP request to a Unix socket in the VM, such as the agent's.
   * @throws PlumpError PLUMP_NO_AGENT if nothing listens there.
   */
  async request(
    unixPath: string,
    httpPath: string,
    options: { method?: string; body?: unknown; timeoutMs?: number } = {},
  ): Promise<HttpAnswer> {
    const session = this.connect(unixPath);
    const answer = httpOver(session, httpPath, options.method ?? 'GET', options.body);
    const timeoutMs = options.timeoutMs ?? DEFAULT_TIMEOUT_MS;
    const timeoutError = new PlumpError(
      'PLUMP_TIMEOUT',
      `no answer from ${unixPath}${httpPath} within ${timeoutMs / 1000} s`,
    );
    const timer = setTimeout(() => session.lose(timeoutError), timeoutMs);
    try {
      return await answer;
    } catch (cause) {
      if (cause === timeoutError || this.#failure !== undefined) throw cause;
      throw new PlumpError('PLUMP_NO_AGENT', `cannot connect to ${unixPath} in the VM`, { cause });
    } finally {
      clearTimeout(timer);
      session.end();
    }
  }

  [Symbol.dispose](): void {
    this.#stream.destroy();
  }

  #session(type: number, payload: Buffer, onStderr?: (chunk: Buffer) => void): Session {
    const id = this.#nextId++;
    const session = new Session((kind, body) => void this.#stream.write(encodeFrame(id, kind, body)), onStderr);
    if (this.#failure) session.lose(this.#failure);
    else {
      this.#sessions.set(id, session);
      this.#stream.write(encodeFrame(id, type, payload));
    }
    return session;
  }

  #receive(id: number, type: number, payload: Buffer): void {
    if (type === FRAME.hello) {
      if (!payload.equals(this.#name)) return;
      this.#greeted = true;
      this.#hello.resolve();
    } else if (this.#sessions.get(id)?.receive(type, payload)) this.#sessions.delete(id);
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#hello.reject(this.#failure);
    for (const session of this.#sessions.values()) session.lose(this.#failure);
    this.#sessions.clear();
  }

  async #waitForExit(session: Session, timeoutMs: number, timeoutError: Error, signal?: AbortSignal): Promise<number> {
    const stop = (reason: Error) => {
      session.signal(SIGKILL);
      session.lose(reason);
    };
    const onAbort = () => stop(signal?.reason as Error);
    const timer = setTimeout(() => stop(timeoutError), timeoutMs);
    if (signal?.aborted) onAbort();
    signal?.addEventListener('abort', onAbort, { once: true });
    try {
      return await session.exited;
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener('abort', onAbort);
    }
  }
}

/** Sends one request over a stream that is already connected. */
function httpOver(stream: Duplex, path: string, method: string, body: unknown): Promise<HttpAnswer> {
  const text = body === undefined ? '' : JSON.stringify(body);
  return new Promise((resolve, reject) => {
    const headers = { host: 'plumpos', connection: 'close', ...(text === '' ? {} : contentHeaders(text)) };
    const request = http.request({ path, method, headers, createConnection: () => stream }, (response) => {
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk));
      response.on('end', () => resolve({ status: response.statusCode ?? 0, body: Buffer.concat(chunks).toString() }));
      response.on('error', reject);
    });
    request.on('error', reject);
    request.end(text);
  });
}

function contentHeaders(text: string): Record<string, string> {
  return { 'content-type': 'application/json', 'content-length': String(Buffer.byteLength(text)) };
}

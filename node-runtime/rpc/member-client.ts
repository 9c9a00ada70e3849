// The client side of RPC between members: JSON over HTTP on the overlay, with timeouts and heartbeats.
import { Agent, type ClientRequest, request } from 'node:http';
import type { Socket } from 'node:net';
import { ERROR_CODES, type ErrorCode, messageOf, PlumpError } from '../base/errors.ts';
import type { HomeOps, HostOps, SendImages } from '../model/guest-ops.ts';
import type { MemberLoad } from '../model/guest.ts';
import { REPLICATE_CALL, type SettingsReplica } from '../model/settings-replica.ts';
import {
  callPath,
  HOME_CALLS,
  HOST_CALLS,
  IMAGES_PATH,
  LOAD_CALL,
  type MemberCall,
  TIME_CALL,
} from '../model/member-api.ts';
import { PORTS } from '../model/ports.ts';
import { writeCompressed } from './compressed-stream.ts';

export interface MemberClientDeps {
  connectTcp(address: string, port: number): Socket;
  /** Returns the display name of the member at an overlay address. */
  nameOf(member: string): string;
  /** The heartbeat interval during long calls, in ms. */
  readonly pingMs?: number;
}

const MAX_RESPONSE_BYTES = 16 * 2 ** 20;
const MAX_SOCKETS = 32;
/** The default heartbeat interval. A long call fails after MAX_MISSED consecutive missed heartbeats. */
const HEARTBEAT_INTERVAL_MS = 7000;
const MAX_MISSED = 2;
/** A member that answers a ping within this time is alive, even if it is too slow to be of use. */
const LIVENESS_TIMEOUT_MS = 90_000;
/** An image stream that is blocked for this long is aborted. */
const STALLED_MS = 20_000;
/** The idle timeout of the memory stream. CRIU sends nothing while it archives the job's /dev/shm. */
const MEMORY_IDLE_TIMEOUT_MS = 120_000;

/** Calls the API of other members. Each operation is one HTTP request. */
export class MemberClient implements Disposable {
  readonly #deps: MemberClientDeps;
  readonly #pingMs: number;
  readonly #agents = new Map<string, Agent>();

  constructor(deps: MemberClientDeps) {
    this.#deps = deps;
    this.#pingMs = deps.pingMs ?? HEARTBEAT_INTERVAL_MS;
  }

  host(member: string): HostOps {
    return this.#stub<HostOps>(member, HOST_CALLS);
  }

  home(member: string): HomeOps {
    return this.#stub<HomeOps>(member, HOME_CALLS);
  }

  async load(member: string): Promise<MemberLoad> {
    return (await this.#call(member, 'load', LOAD_CALL, [])) as MemberLoad;
  }

  async time(member: string): Promise<number> {
    return (await this.#call(member, 'time', TIME_CALL, [])) as number;
  }

  /**
   * Resolves on any answer, even a very late one.
   * @throws PlumpError PLUMP_UNREACHABLE if none arrives
   */
  async ping(member: string): Promise<void> {
    await this.#request(member, 'time', [], AbortSignal.timeout(LIVENESS_TIMEOUT_MS));
  }

  async keep(member: string, own: SettingsReplica): Promise<SettingsReplica | undefined> {
    return (await this.#call(member, 'keep', REPLICATE_CALL, [own])) as SettingsReplica | undefined;
  }

  /** Streams images to the member that expects them. */
  readonly sendImages: SendImages = async (ref, to, part, images) => {
    const query = new URLSearchParams({ ...ref, generation: `${to.generation}`, token: to.token, part });
    const stop = new AbortController();
    const sent = request({
      createConnection: () => this.#deps.connectTcp(to.overlay, PORTS.api),
      method: 'POST',
      path: `${IMAGES_PATH}?${query}`,
      signal: stop.signal,
    });
    // Bytes that the kernel accepted may never arrive, and the job is frozen meanwhile. The heartbeat detects a target
    // that has lost power.
    const heartbeat = this.#heartbeat(to.overlay, stop);
    endWhenStalled(sent, part === 'memory' ? MEMORY_IDLE_TIMEOUT_MS : STALLED_MS);
    const answered = responseOf(sent);
    // Both outcomes of the upload end the request, and `answered` then reports the result.
    writeCompressed(images, (bytes) => written(sent, bytes)).then(
      () => sent.end(),
      (error: Error) => sent.destroy(error),
    );
    try {
      await answered;
    } catch (cause) {
      throw this.#unreachable(to.overlay, stop.signal.aborted ? stop.signal.reason : cause);
    } finally {
      clearInterval(heartbeat);
      // A target that refuses the images responds before the upload is complete.
      sent.destroy();
    }
  };

  [Symbol.dispose](): void {
    for (const agent of this.#agents.values()) agent.destroy();
  }

  #stub<T>(member: string, calls: Readonly<Record<string, MemberCall>>): T {
    return Object.fromEntries(
      Object.entries(calls).map(([name, call]) => [name, (...args: unknown[]) => this.#call(member, name, call, args)]),
    ) as T;
  }

  async #call(member: string, name: string, call: MemberCall, args: readonly unknown[]): Promise<unknown> {
    const stop = new AbortController();
    const timer = setTimeout(() => stop.abort(new Error(`${name} timed out after ${call.ms / 1000} s`)), call.ms);
    const heartbeat = call.ms > 2 * this.#pingMs ? this.#heartbeat(member, stop) : undefined;
    try {
      return call.value(await this.#request(member, name, args, stop.signal), name);
    } finally {
      clearTimeout(timer);
      clearInterval(heartbeat);
    }
  }

  /** Pings the member during a long call. Otherwise a silent network failure would show only at the call's timeout. */
  #heartbeat(member: string, stop: AbortController): NodeJS.Timeout {
    let missed = 0;
    return setInterval(() => {
      const ping = AbortSignal.timeout(0.98 * this.#pingMs);
      this.#request(member, 'load', [], ping).then(
        () => (missed = 0),
        () => {
          if (++missed >= MAX_MISSED) stop.abort(new Error(`${MAX_MISSED} heartbeats were missed`));
        },
      );
    }, this.#pingMs);
  }

  async #request(member: string, name: string, args: readonly unknown[], signal: AbortSignal): Promise<unknown> {
    for (let mayRetry = true; ; mayRetry = false) {
      const sent = request({ agent: this.#agent(member), method: 'POST', path: callPath(name), signal });
      sent.end(JSON.stringify(args));
      try {
        return await responseOf(sent);
      } catch (error) {
        if (error instanceof PlumpError) throw error;
        if (signal.aborted) throw this.#unreachable(member, signal.reason);
        // The peer may have closed an idle keep-alive connection. All operations are idempotent, so retry once.
        if (!sent.reusedSocket || !mayRetry) throw this.#unreachable(member, error);
      }
    }
  }

  #unreachable(member: string, cause: unknown): PlumpError {
    if (cause instanceof PlumpError) return cause;
    const message = `${this.#deps.nameOf(member)} does not answer (${messageOf(cause)})`;
    return new PlumpError('PLUMP_UNREACHABLE', message, { cause });
  }

  #agent(member: string): Agent {
    let agent = this.#agents.get(member);
    if (agent === undefined) {
      agent = new Agent({ keepAlive: true, maxSockets: MAX_SOCKETS });
      agent.createConnection = () => this.#deps.connectTcp(member, PORTS.api);
      this.#agents.set(member, agent);
    }
    return agent;
  }
}

/** Resolves when the kernel has accepted the bytes. A closed request does not always call the write callback. */
function written(sent: ClientRequest, bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    const closed = () => reject(new Error('the connection was closed during the upload'));
    sent.once('close', closed).write(bytes, (error) => {
      sent.off('close', closed);
      if (error) reject(error);
      else resolve();
    });
  });
}

function responseOf(sent: ReturnType<typeof request>): Promise<unknown> {
  return new Promise((resolve, reject) => {
    sent.on('error', reject);
    sent.on('response', (response) => {
      const chunks: Buffer[] = [];
      let length = 0;
      response.on('data', (chunk: Buffer) => {
        length += chunk.length;
        if (length > MAX_RESPONSE_BYTES) sent.destroy(new Error(`the response exceeds ${MAX_RESPONSE_BYTES} bytes`));
        chunks.push(chunk);
      });
      response.on('error', reject);
      response.on('end', () => {
        try {
          const answer = JSON.parse(Buffer.concat(chunks).toString('utf8')) as { value?: unknown; error?: unknown };
          if (response.statusCode === 200) resolve(answer.value);
          else reject(refusal(answer.error));
        } catch (cause) {
          reject(
            new PlumpError('PLUMP_PROTOCOL', `a member's response (HTTP ${response.statusCode}) is not valid JSON`, {
              cause,
            }),
          );
        }
      });
    });
  });
}

function refusal(error: unknown): PlumpError {
  const { code, message } = (error ?? {}) as { code?: unknown; message?: unknown };
  return new PlumpError(codeOfRefusal(code), withoutControls(String(message ?? 'refused').slice(0, 4096)));
}

function codeOfRefusal(code: unknown): ErrorCode {
  // The peer is reachable, but it timed out on a third member. Report a timeout so that callers do not retry.
  if (code === 'PLUMP_UNREACHABLE') return 'PLUMP_TIMEOUT';
  return typeof code === 'string' && Object.hasOwn(ERROR_CODES, code) ? (code as ErrorCode) : 'PLUMP_PROTOCOL';
}

/** Removes control characters, because the text is shown on users' terminals. */
function withoutControls(text: string): string {
  return text.replace(/\p{Cc}/gu, ' ');
}

/** Aborts a request whose pending bytes make no progress, or that has had nothing to send for `maxIdleMs`. */
function endWhenStalled(sent: ClientRequest, maxIdleMs: number): void {
  let idleMs = 0;
  let before = 0;
  const checkProgress = () => {
    const { bytesWritten = 0 } = sent.socket ?? {};
    if (bytesWritten > before) idleMs = 0;
    before = bytesWritten;
    const isStuck = sent.writableLength > 0 || (sent.socket?.writableLength ?? 0) > 0;
    idleMs += STALLED_MS;
    if (isStuck || idleMs >= maxIdleMs)
      sent.destroy(new Error(`the image stream made no progress for ${idleMs / 1000} s`));
  };
  // The timeout is set on the socket, because a request with `createConnection` ignores its `timeout` option.
  sent.on('socket', (socket) => {
    socket.setTimeout(STALLED_MS).on('timeout', () => {
      checkProgress();
      socket.setTimeout(STALLED_MS);
    });
  });
}

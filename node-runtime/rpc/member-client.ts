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

/** How other members are reached. */
export interface MemberClientDeps {
  connectTcp(address: string, port: number): Socket;
  /** What users call the member at an overlay address. */
  nameOf(member: string): string;
  /** A member that works for us is asked so often whether it lives (ms). */
  readonly pingMs?: number;
}

const MAX_ANSWER = 16 * 2 ** 20;
const MAX_SOCKETS = 32;
/** A member that does not answer so often in a row while it works for us has gone. */
const PING_MS = 7000;
const MAX_MISSED = 2;
/** Who answers within this time lives, though nobody can work with it. */
const LIFE_MS = 90_000;
/** Images that do not get on for so long never arrive. */
const STALLED_MS = 20_000;
/** CRIU may have nothing to send for so long: it packs what lies in /dev/shm. */
const PACKING_MS = 120_000;

/** The other members' API, each operation a request over the overlay. */
export class MemberClient implements Disposable {
  readonly #deps: MemberClientDeps;
  readonly #pingMs: number;
  readonly #agents = new Map<string, Agent>();

  constructor(deps: MemberClientDeps) {
    this.#deps = deps;
    this.#pingMs = deps.pingMs ?? PING_MS;
  }

  host(member: string): HostOps {
    return this.#twin<HostOps>(member, HOST_CALLS);
  }

  home(member: string): HomeOps {
    return this.#twin<HomeOps>(member, HOME_CALLS);
  }

  async load(member: string): Promise<MemberLoad> {
    return (await this.#call(member, 'load', LOAD_CALL, [])) as MemberLoad;
  }

  async time(member: string): Promise<number> {
    return (await this.#call(member, 'time', TIME_CALL, [])) as number;
  }

  /** Ends with any answer, also a very late one. @throws PlumpError PLUMP_UNREACHABLE when none comes */
  async signOfLife(member: string): Promise<void> {
    await this.#ask(member, 'time', [], AbortSignal.timeout(LIFE_MS));
  }

  async keep(member: string, own: SettingsReplica): Promise<SettingsReplica | undefined> {
    return (await this.#call(member, 'keep', REPLICATE_CALL, [own])) as SettingsReplica | undefined;
  }

  /** Sends images to the member that waits for them, as one stream. */
  readonly sendImages: SendImages = async (ref, to, part, images) => {
    const where = new URLSearchParams({ ...ref, generation: `${to.generation}`, token: to.token, part });
    const stop = new AbortController();
    const sent = request({
      createConnection: () => this.#deps.connectTcp(to.overlay, PORTS.api),
      method: 'POST',
      path: `${IMAGES_PATH}?${where}`,
      signal: stop.signal,
    });
    // What the kernel took may never have left, and the job stands still: one that has lost its power must not be waited for.
    const pulse = this.#pulse(to.overlay, stop);
    endWhenStalled(sent, part === 'memory' ? PACKING_MS : STALLED_MS);
    const answered = answerOf(sent);
    // What ends the sending ends the request: the answer says how it went.
    writeCompressed(images, (bytes) => written(sent, bytes)).then(
      () => sent.end(),
      (error: Error) => sent.destroy(error),
    );
    try {
      await answered;
    } catch (cause) {
      throw this.#unreachable(to.overlay, stop.signal.aborted ? stop.signal.reason : cause);
    } finally {
      clearInterval(pulse);
      // Who refuses them says so before the last has come.
      sent.destroy();
    }
  };

  [Symbol.dispose](): void {
    for (const agent of this.#agents.values()) agent.destroy();
  }

  #twin<T>(member: string, calls: Readonly<Record<string, MemberCall>>): T {
    return Object.fromEntries(
      Object.entries(calls).map(([name, call]) => [name, (...args: unknown[]) => this.#call(member, name, call, args)]),
    ) as T;
  }

  async #call(member: string, name: string, call: MemberCall, args: readonly unknown[]): Promise<unknown> {
    const stop = new AbortController();
    const timer = setTimeout(() => stop.abort(new Error('no answer in time')), call.ms);
    const pulse = call.ms > 2 * this.#pingMs ? this.#pulse(member, stop) : undefined;
    try {
      return call.value(await this.#ask(member, name, args, stop.signal), name);
    } finally {
      clearTimeout(timer);
      clearInterval(pulse);
    }
  }

  /** While a member works for us: does it live? A silent cut would only be noticed by the whole time limit. */
  #pulse(member: string, stop: AbortController): NodeJS.Timeout {
    let missed = 0;
    return setInterval(() => {
      const ping = AbortSignal.timeout(0.98 * this.#pingMs);
      this.#ask(member, 'load', [], ping).then(
        () => (missed = 0),
        () => {
          if (++missed >= MAX_MISSED) stop.abort(new Error('it fell silent'));
        },
      );
    }, this.#pingMs);
  }

  async #ask(member: string, name: string, args: readonly unknown[], signal: AbortSignal): Promise<unknown> {
    for (let again = true; ; again = false) {
      const sent = request({ agent: this.#agent(member), method: 'POST', path: callPath(name), signal });
      sent.end(JSON.stringify(args));
      try {
        return await answerOf(sent);
      } catch (error) {
        if (error instanceof PlumpError) throw error;
        if (signal.aborted) throw this.#unreachable(member, signal.reason);
        // A connection kept from before may have been closed meanwhile; every operation may be repeated.
        if (!sent.reusedSocket || !again) throw this.#unreachable(member, error);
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

/** Ends when the kernel has all of it. A request that is closed does not always say so to who writes. */
function written(sent: ClientRequest, bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    const closed = () => reject(new Error('the connection is closed'));
    sent.once('close', closed).write(bytes, (error) => {
      sent.off('close', closed);
      if (error) reject(error);
      else resolve();
    });
  });
}

function answerOf(sent: ReturnType<typeof request>): Promise<unknown> {
  return new Promise((resolve, reject) => {
    sent.on('error', reject);
    sent.on('response', (response) => {
      const chunks: Buffer[] = [];
      let length = 0;
      response.on('data', (chunk: Buffer) => {
        length += chunk.length;
        if (length > MAX_ANSWER) sent.destroy(new Error('an answer too long'));
        chunks.push(chunk);
      });
      response.on('error', reject);
      response.on('end', () => {
        try {
          const answer = JSON.parse(Buffer.concat(chunks).toString('utf8')) as { value?: unknown; error?: unknown };
          if (response.statusCode === 200) resolve(answer.value);
          else reject(refusal(answer.error));
        } catch (cause) {
          reject(new PlumpError('PLUMP_PROTOCOL', 'a member gave no JSON', { cause }));
        }
      });
    });
  });
}

function refusal(error: unknown): PlumpError {
  const { code, message } = (error ?? {}) as { code?: unknown; message?: unknown };
  return new PlumpError(codeOfRefusal(code), plain(String(message ?? 'refused').slice(0, 4096)));
}

function codeOfRefusal(code: unknown): ErrorCode {
  // Who says so has answered: it has waited in vain for a third one, and asked again it would wait again.
  if (code === 'PLUMP_UNREACHABLE') return 'PLUMP_TIMEOUT';
  return typeof code === 'string' && Object.hasOwn(ERROR_CODES, code) ? (code as ErrorCode) : 'PLUMP_PROTOCOL';
}

/** Without anything a terminal would obey: it is shown to users. */
function plain(text: string): string {
  return text.replace(/\p{Cc}/gu, ' ');
}

/** Ends a request whose bytes do not get away any more, or that has had none for `mostMs`. */
function endWhenStalled(sent: ClientRequest, mostMs: number): void {
  let idleMs = 0;
  let before = 0;
  const look = () => {
    const { bytesWritten = 0 } = sent.socket ?? {};
    if (bytesWritten > before) idleMs = 0;
    before = bytesWritten;
    const isStuck = sent.writableLength > 0 || (sent.socket?.writableLength ?? 0) > 0;
    idleMs += STALLED_MS;
    if (isStuck || idleMs >= mostMs) sent.destroy(new Error('nothing moves any more'));
  };
  // Of the socket: where a request is given its connection, its own option is never armed.
  sent.on('socket', (socket) => {
    socket.setTimeout(STALLED_MS).on('timeout', () => {
      look();
      socket.setTimeout(STALLED_MS);
    });
  });
}

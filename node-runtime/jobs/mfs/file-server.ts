// Accepts the /mfs connections of members, and gives each to a process that has only its caller's rights.
import { type ChildProcess, spawn } from 'node:child_process';
import { createServer, type Server, type Socket } from 'node:net';
import os from 'node:os';
import type { Clock } from '../../common/base/clock.ts';
import { type ErrorCode, messageOf, PlumpError } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import { accountOf } from '../../system/linux/process/homefs-process.ts';
import type { GuestRef } from '../../common/model/job/guest.ts';
import { PORTS } from '../../common/model/net/ports.ts';
import { decodeHello, MAX_HELLO_BYTES } from './core/hello.ts';
import { type Rights, type RightsDeps, rightsOf } from './core/rights.ts';
import type { Shares } from './shares.ts';

export interface FileServerDeps extends RightsDeps {
  /** The path of homefs. */
  readonly program: string;
  readonly shares: Pick<Shares, 'served' | 'onChange'>;
  listenTcp(server: Server, port: number): void;
  readonly clock: Clock;
  readonly log: Log;
}

const MAX_PER_SENDER = 256;
const MAX_CONNECTIONS = 1024;
const HELLO_TIMEOUT_MS = 10_000;
/** How often a job's claim is checked again: at its home, and at other members. */
const RECHECK_MS = { home: 1000, elsewhere: 5000 } as const;
/** A job keeps its rights for this long while its home does not answer, because home's agent may be restarting. */
const UNCONFIRMED_MS = 30_000;

/**
 * A server process stops when its standard input closes, which also happens when the agent dies. It then asks its
 * client to connect again, and the caller is checked anew.
 */
export class FileServer implements Disposable {
  readonly #deps: FileServerDeps;
  readonly #server: Server;
  readonly #subscription: Disposable;
  /** The sender of each connection, whether it is still being checked or has its process. */
  readonly #senders = new Map<Socket, string>();
  readonly #processes = new Set<ChildProcess>();

  constructor(deps: FileServerDeps) {
    this.#deps = deps;
    this.#server = createServer((socket) => void this.#accept(socket));
    this.#server.on('error', (error) => deps.log.error('cannot listen for /mfs', { error: error.message }));
    deps.listenTcp(this.#server, PORTS.mfs);
    this.#subscription = deps.shares.onChange(() => this.#processes.forEach(revoke));
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
    this.#server.close();
    for (const socket of this.#senders.keys()) socket.destroy();
    for (const child of this.#processes) child.kill('SIGKILL');
  }

  /** A connection that is closed without a response makes the client try again. */
  async #accept(socket: Socket): Promise<void> {
    const sender = socket.on('error', () => {}).remoteAddress ?? '';
    const open = [...this.#senders.values()];
    if (open.length >= MAX_CONNECTIONS || open.filter((other) => other === sender).length >= MAX_PER_SENDER)
      return void socket.destroy();
    this.#senders.set(socket, sender);
    try {
      const hello = decodeHello(await firstLine(socket, this.#deps.clock));
      const child = this.#start(socket, await rightsOf(this.#deps, sender, hello));
      using _watch = 'job' in hello ? this.#watch(child, sender, hello.job) : undefined;
      await new Promise((resolve, reject) => child.on('exit', resolve).on('error', reject));
    } catch (error) {
      this.#deps.log.debug('refused an /mfs connection', { from: sender, error: messageOf(error) });
      const isFinal = hasCode(error, 'PLUMP_DENIED') || hasCode(error, 'PLUMP_PROTOCOL');
      if (isFinal && !socket.destroyed) socket.end(denial(), () => socket.destroy());
      else socket.destroy();
    } finally {
      this.#senders.delete(socket);
    }
  }

  #start(socket: Socket, { actsAs, shownAs, isLocal }: Rights): ChildProcess {
    const { program, shares, self, log } = this.#deps;
    if (socket.destroyed) throw new PlumpError('PLUMP_STOPPED', 'the connection was closed');
    const ids = [accountOf(actsAs), `${shownAs.uid}`, `${shownAs.gid}`];
    const served = shares.served().flatMap(({ readOnly, path, source }) => [readOnly ? 'ro' : 'rw', path, source]);
    const args = ['share', ...ids, isLocal ? 'local' : 'foreign', self, ...served];
    const child = spawn(program, args, { stdio: ['pipe', 'ignore', 'ignore', socket], env: {}, cwd: '/' });
    socket.destroy();
    this.#processes.add(child);
    const forget = () => this.#processes.delete(child);
    child.on('exit', (_, signal) => {
      if (signal !== null && !child.killed) log.error('an /mfs server process has crashed', { signal });
    });
    return child.on('exit', forget).on('error', forget);
  }

  /** Ends the rights when the job has ended, has left the sender or is lost. */
  #watch(child: ChildProcess, host: string, job: GuestRef): Disposable {
    const { clock, self } = this.#deps;
    const intervalMs = job.home === self ? RECHECK_MS.home : RECHECK_MS.elsewhere;
    let confirmedMs = clock.now();
    const check = async () => {
      try {
        await this.#deps.confirm(job.home, { host, job });
        confirmedMs = clock.now();
      } catch (error) {
        if (hasCode(error, 'PLUMP_DENIED') || clock.now() - confirmedMs > UNCONFIRMED_MS) return revoke(child);
      }
      if (this.#processes.has(child)) timer = clock.after(intervalMs, () => void check());
    };
    let timer = clock.after(intervalMs, () => void check());
    return { [Symbol.dispose]: () => timer[Symbol.dispose]() };
  }
}

function revoke(child: ChildProcess): void {
  child.stdin?.destroy();
}

function hasCode(error: unknown, code: ErrorCode): boolean {
  return error instanceof PlumpError && error.code === code;
}

/** A reply of homefs with an error and nothing else (jobs/homefs/protocol.h). */
function denial(): Buffer {
  const [frameBytes, headerBytes, replyType] = [32, 16, 2];
  const frame = Buffer.alloc(frameBytes + headerBytes);
  frame.writeUInt32LE(headerBytes, 0);
  frame.writeUInt8(replyType, 4);
  frame.writeInt32LE(-os.constants.errno.EACCES, frameBytes + 4);
  return frame;
}

/** The client sends nothing more until it has a response, so no request is read by mistake. */
async function firstLine(socket: Socket, clock: Clock): Promise<string> {
  using _timer = clock.after(HELLO_TIMEOUT_MS, () => socket.destroy());
  let text = '';
  return await new Promise((resolve) => {
    socket.on('close', () => resolve(text));
    socket.on('data', (chunk: Buffer) => {
      text += chunk.toString('latin1');
      if (!text.includes('\n') && text.length <= MAX_HELLO_BYTES) return;
      socket.pause();
      resolve(text);
    });
  });
}
